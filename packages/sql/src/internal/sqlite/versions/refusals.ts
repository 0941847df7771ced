/** Finds the commands that a database's `VersionRecord` refuses. */
import type { Command } from "effect-raft/StateMachine"
import { isAboutVersions, tryDecode } from "../../statements/protocol/commandCodec.ts"
import type { Runtime } from "../../statements/protocol/statement.ts"
import * as Versions from "./versionRecord.ts"

/** Splits commands into runs of which only the first can be refused for a verdict, or change the phase. */
export const runsOf = (commands: ReadonlyArray<Command>): ReadonlyArray<ReadonlyArray<Command>> => {
  const starts = commands.flatMap(({ payload }, at) => isAboutVersions(payload) ? [at, at + 1] : [])
  return [0, ...starts].map((start, at) => commands.slice(start, starts[at])).filter(({ length }) => length > 0)
}

/** The first refusal in a run. */
export const refusalIn = (record: Versions.VersionRecord | undefined, run: ReadonlyArray<Command>, own: Runtime) => {
  if (record === undefined || Versions.isSteady(record, own.sqlite)) return undefined
  for (const { payload } of run) {
    const command = tryDecode(payload)
    const refusal = command && Versions.refusalOf(record, command, own)
    if (refusal !== undefined) return refusal
  }
  return undefined
}
