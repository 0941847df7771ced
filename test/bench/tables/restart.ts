/** The cost of the replay check and the checkpoint, beside 0.5.0, which has neither. */
import { join } from "node:path"
import { copyPrograms } from "../../released/Release.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const program = join(import.meta.dirname, "../nodes/restart.ts")
const timeout = 600_000

interface Result extends Record<"restart" | "shutdown", { readonly millis: number; readonly cpuMillis: number }> {
  readonly commandMicros: number
}

const measure = async (path: string, { isQuick }: Options): Promise<Measured> => {
  const sizes = isQuick ? [10] : [10, 100]
  const figures: Array<Measured[number]> = []
  let micros = 0
  for (const size of sizes) {
    const result: Result = JSON.parse(await Program.line(Program.node(path, [String(size)]), timeout))
    micros += result.commandMicros / sizes.length
    for (const step of ["shutdown", "restart"] as const) {
      figures.push(
        { what: `${step}, ${size} MB`, unit: "ms", value: result[step].millis },
        { what: `CPU of ${step}, ${size} MB`, unit: "ms", value: result[step].cpuMillis }
      )
    }
  }
  return [...figures, { what: "CPU per command", unit: "µs", value: micros }]
}

const settings = "`FileStorage` with its defaults"

export const restart: Table = {
  name: "restart",
  title: "Shutdown and restart of a sole node",
  conditions: () =>
    "A typed state of 200 B rows, with one command after its snapshot. A restart ends at `Raft.ready`, and excludes " +
    "loading the modules. CPU per command is measured with 100 callers, before the state grows.",
  rounds: { full: 3, quick: 1 },
  contestants: [
    { name: ours, settings, measure: (options) => measure(program, options) },
    {
      name: "0.5.0",
      settings,
      measure: (options) => measure(join(copyPrograms("159a3f6", [program]), "restart.ts"), options)
    }
  ]
}
