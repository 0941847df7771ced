/**
 * Explains what damage to a node's storage means for the cluster, and what to do.
 *
 * @since 0.1.0
 */
import type { Damage, Report } from "@effect-raft/storage/Inspection"
import * as FormatUnits from "../terminal/formatUnits.ts"
import { commandLine } from "../terminal/shellQuote.ts"

/**
 * @category models
 * @since 0.1.0
 */
export interface Advice {
  readonly meaning: string
  /** The steps to take, in order. */
  readonly steps: ReadonlyArray<string>
}

/**
 * Returns advice for the worst damage in the report. Undefined if everything is sound.
 *
 * @category conversions
 * @since 0.1.0
 */
export const of = (report: Report): Advice | undefined => {
  const worst = report.damage.find(({ _tag }) => _tag !== "Lost") ?? report.damage[0]
  if (worst === undefined) return undefined
  const others = othersOf(report)
  if (worst._tag === "Lost") return repairable(worst, others)
  return others === undefined ? alone(worst, report) : beyondRepair(worst, report, others)
}

/** The other voters as text. Undefined if the readable part of the log names this node alone. */
const othersOf = ({ membership: { voters }, owner }: Report): string | undefined => {
  const others = voters.filter((id) => id !== owner?.node)
  if (others.length > 0) return others.join(" and ").replace(/ and (?=.* and )/g, ", ")
  return voters.length > 0 ? undefined : "the other nodes"
}

const isSafe = "As long as a majority of the members is sound, no acknowledged command is lost."

const restore = "restore a backup: `effect-raft restore --help`"

const repairable = ({ entries }: Extract<Damage, { _tag: "Lost" }>, others: string | undefined): Advice => {
  const gone = entries === undefined
    ? "The end of the log is lost and not restored yet."
    : `This disk no longer has ${FormatUnits.entries(entries)}.`
  return {
    meaning: `${gone} ${isSafe}`,
    steps: [
      "Leave the files as they are and start the node, if it does not run. A leader sends it what is missing.",
      others === undefined
        ? "Until then it does not vote. The rest of its log names no other member, but the lost part may. Make sure that all run."
        : `Until then it does not vote. Make sure that ${others} run, or enough of them.`,
      "Run this command again later. If the damage is still reported, no leader has reached the node. "
      + "`effect-raft explain` says why.",
      "If a majority of the members is damaged, no node can lead. Then start all that can start, and let them go on with "
      + "what they still have: `effect-raft recover --dry-run`.",
      `Only if no node can start, ${restore}.`,
      "Consider replacing the disk. It may lose data again."
    ]
  }
}

/** The consequences for the node. */
const ends = {
  Refused: "does not start",
  Snapshot: "stops when it reads the damaged part, which is at its next start at the latest",
  Hidden: "may start, and stops when it reads the damaged part"
} as const

type Unrepairable = Exclude<Damage, { _tag: "Lost" }>

/** The command that gives the place of this node to a new one. */
const replace = (name: string | undefined): string =>
  `\`${name === undefined ? "effect-raft replace OLD" : commandLine("effect-raft", "replace", name)} NEW HOST:PORT\``

const beyondRepair = (damage: Unrepairable, { owner }: Report, others: string): Advice => {
  const name = owner?.node ?? "this node"
  return {
    meaning: `The node ${ends[damage._tag]}. ${isSafe}`,
    steps: [
      `Make sure that ${others} run. The cluster works without ${name}.`,
      "Keep a copy of this directory until the cluster is complete again.",
      "Start a new node with another name and an empty directory.",
      `Let it take the place of ${name}: ${replace(owner?.node)}.`,
      `Do not start ${name} on an empty directory. The others would ignore it, because it has forgotten its votes.`,
      `If too few of the others are left to elect a leader, stop ${name}, and let them go on: \`effect-raft recover --dry-run\`.`,
      `Only if no other node is left, ${restore}.`
    ]
  }
}

/** Advice for a node that may be the only voter. Later entries, which cannot be read, may have added others. */
const alone = (damage: Unrepairable, { directory, isSnapshotWhole, owner, snapshot }: Report): Advice => {
  const isThere = isSnapshotWhole && snapshot !== undefined
  const save = commandLine("effect-raft", "backup", directory, "saved.backup")
  const end = `The node ${ends[damage._tag]}. The readable part of its log names no other voter.`
  const rest = isThere
    ? `its state up to entry ${snapshot.index} can be saved, and later entries are lost`
    : "only a backup has its state"
  return {
    meaning: `${end} If there is none, ${rest}.`,
    steps: [
      "Stop the node and keep a copy of this directory.",
      "Look for other members: `effect-raft status`.",
      `If one of them leads, let a new node take the place of this one: ${replace(owner?.node)}.`,
      "If there are only learners, one of them can lead: `effect-raft recover --dry-run`.",
      isThere
        ? `If there is no other member, save the state: ${save}`
        : "If there is no other member, find the newest backup.",
      "Make a new cluster from it: `effect-raft restore --help`. A cluster of three members survives one damaged disk."
    ]
  }
}
