/** The CPU cost of remote requests, for the client and for the member. */
import { join } from "node:path"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Table } from "../Table.ts"

const program = join(import.meta.dirname, "../nodes/remoteCpu.ts")
const lines = 12

const measure = async (): Promise<Measured> => {
  const output = await Program.lines(Program.node(program, []), lines, 300_000)
  return output.map((line) => {
    const { micros, size, what }: { readonly what: string; readonly size: number; readonly micros: number } = JSON
      .parse(line)
    return { what: size === 1 ? `${what}, single` : `${what}, batch of ${size}`, unit: "µs", value: micros }
  })
}

export const remoteCpu: Table = {
  name: "remote-cpu",
  title: "CPU time of a remote request, by side",
  conditions: () =>
    "CPU time per operation. The member is a single in-memory node that serves requests without a network, and the client "
    + "calls a stub. Local commands and queries are shown for comparison.",
  rounds: { full: 3, quick: 1 },
  contestants: [{ name: ours, settings: "`RaftNode`, all defaults, invariants on", measure }]
}
