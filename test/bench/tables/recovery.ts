/** The time for a node to open a long log. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Subject, Table } from "../Table.ts"

const timeout = 600_000

const sizeOf = ({ flags, isQuick }: Options): number => isQuick ? 64 : Number(flags["size"])

let written: Promise<string> | undefined

/** All rounds share one log, because none modifies it. */
const log = (program: string, size: number): Promise<string> => {
  written ??= (async () => {
    const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
    process.once("exit", () => rmSync(directory, { recursive: true, force: true }))
    await Program.line(Program.node(program, ["fill", directory, String(size)]), timeout)
    return directory
  })()
  return written
}

const measure = (task: string) => async (options: Options): Promise<Measured> => {
  const program = join(options.nodes, "recovery.ts")
  const directory = await log(program, sizeOf(options))
  const line = await Program.line(Program.node(program, [task, directory]), timeout)
  const { mebibytes, milliseconds }: { readonly mebibytes: number; readonly milliseconds: number } = JSON.parse(line)
  return [
    { what: "time to open", unit: "ms", value: milliseconds },
    { what: "log", unit: "MiB/s", value: 1000 * sizeOf(options) / milliseconds },
    { what: "peak memory", unit: "MiB", value: mebibytes }
  ]
}

const plain: Subject = {
  name: "plain read",
  settings: "reads every byte in 1 MiB chunks, with one checksum",
  measure: measure("read")
}

export const recovery: Table = {
  name: "recovery",
  title: "Opening a long log",
  conditions: (options) =>
    `${sizeOf(options)} MiB of 256 B entries, 64 per write, in the page cache. Each run is a separate process.`,
  isBundled: true,
  rounds: { full: 3, quick: 2 },
  flags: { size: "1024" },
  contestants: [{ name: ours, settings: "`FileStorage` with its defaults", measure: measure("open") }, plain]
}
