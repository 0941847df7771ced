/** Finds the commands that a database's `VersionRecord` refuses. */
import type { Command } from "effect-raft/StateMachine"
import { isAboutVersions, tryDecode } from "../../statements/protocol/commandCodec.ts"
import type { Runtime } from "../../statements/protocol/statement.ts"
import * as Versions from "./versionRecord.ts"

type Commands = ReadonlyArray<Command>

/** Splits commands so that each one that `standsAlone` has its own list. */
export const splitAround = (
  commands: Commands,
  standsAlone: (payload: Uint8Array) => boolean
): ReadonlyArray<Commands> => {
  const starts = commands.flatMap(({ payload }, at) => standsAlone(payload) ? [at, at + 1] : [])
  return [0, ...starts].map((start, at) => commands.slice(start, starts[at])).filter(({ length }) => length > 0)
}

/** Splits commands into runs of which only the first can be refused for a verdict, or change the phase. */
export const runsOf = (commands: Commands): ReadonlyArray<Commands> => splitAround(commands, isAboutVersions)

/** Whether the run has a write that another version has executed, and that no vote checks. */
export const hasForeignWrite = (record: Versions.VersionRecord, run: Commands, own: Runtime): boolean =>
  Versions.isForeign(record, own.sqlite) && run.some(({ payload }) => {
    const command = tryDecode(payload)
    return command !== undefined && Versions.isWrite(command)
  })

/** The refusals of the first accepted and the first unaccepted entry of `doubtful`, the writes that are not plain. */
export const judgeReplay = (
  record: Versions.VersionRecord,
  own: Runtime,
  doubtful: ReadonlyArray<number>,
  acceptReplay: number
) => {
  const refusals = doubtful.map((index) => Versions.foreignWrite(record, own, index))
  return {
    accepted: refusals.find(({ from }) => from <= acceptReplay),
    refused: refusals.find(({ from }) => from > acceptReplay)
  }
}

/** The refusal of a run that is the vote with which this database's result loses. */
export const lostVoteIn = (record: Versions.VersionRecord, [first]: Commands, own: Runtime) => {
  const command = first && isAboutVersions(first.payload) ? tryDecode(first.payload) : undefined
  return command !== undefined && "kind" in command && command.kind === "vote"
    ? Versions.lostVote(record, command, own)
    : undefined
}

const entries = (first: number, last: number): string => first < last ? `entries ${first} to ${last}` : `entry ${first}`

/** Offers the setting that overrides a refusal. `last` is the last entry to replay. */
export const howToAccept = ({ from }: Versions.Refusal, last: number): string =>
  `RAFT_ACCEPT_REPLAY=${last} accepts this version's results for ${entries(from, last)}, ` +
  "which `effect-raft sql log DIR/raft` lists"

export const acceptedWarning = ({ from, reason }: Versions.Refusal, last: number): string =>
  `entry ${from} is replayed, although ${reason}. RAFT_ACCEPT_REPLAY accepts that up to entry ${last}. ` +
  "Values may differ from those acknowledged"
