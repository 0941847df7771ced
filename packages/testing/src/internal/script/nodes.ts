/** Commands of a script for nodes, their disks and their state machines. */
import { type LogPosition, type Membership, Settings } from "effect-raft/engine"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Handshakes from "../engineCluster/handshakes.ts"
import { type Command, type Commands, liveNode, nodeNamed, type Stage } from "./context.ts"
import * as Notation from "./notation.ts"

/** Adds nodes that found a cluster together. With `joins` they belong to no cluster yet. */
const node: Command = (stage, { options, words }) => {
  const members = words.filter((word) => word !== "joins")
  const voters = options.get("voters") ?? (words.includes("joins") ? "-" : members.join(","))
  const snapshot = Notation.parseNumber(options.get("snapshot") ?? "0")
  for (const member of members) {
    const created = EngineCluster.add(stage.cluster, {
      id: Notation.parseId(member),
      membership: Notation.parseMembership(voters),
      hardState: {
        term: Notation.parseNumber(options.get("term") ?? "0"),
        votedFor: options.get("vote") ?? undefined
      },
      entries: Notation.parseEntries(options.get("log") ?? "-", 1, options.get("members")),
      commit: Math.max(Notation.parseNumber(options.get("commit") ?? "0"), snapshot),
      snapshot,
      first: Notation.parseNumber(options.get("first") ?? "1")
    })
    stage.print(stage.describe(created))
  }
}

const settings: Command = ({ cluster }, { options }) => {
  const changed = Object.entries(cluster.settings).map(([name, value]) =>
    [name, Notation.parseTime(options.get(name) ?? String(value))] as const
  )
  const unknown = [...options.keys()].find((name) => !Object.hasOwn(Settings.defaults, name))
  if (unknown !== undefined) throw new Error(`"${unknown}" is no setting`)
  cluster.settings = { ...cluster.settings, ...Object.fromEntries(changed) }
}

const crash: Command = (stage, { words: [id, , keeping] }) => {
  const victim = liveNode(stage, id)
  EngineCluster.crash(stage.cluster, victim, keeping === undefined ? 0 : Notation.parseNumber(keeping))
  stage.print(`${victim.id} crashes`)
}

/** Removes the last entries of a disk, detectably (`damage`) or without a trace (`tear`). */
const loseEntries = (stage: Stage, [id, , from]: ReadonlyArray<string>, lose: typeof EngineCluster.damage): void => {
  const dead = nodeNamed(stage, id)
  if (dead.isUp) throw new Error(`${id} is up`)
  lose(stage.cluster, dead, Notation.parseNumber(from))
  stage.print(`${dead.id} has lost its entries from ${from} on`)
}

/** The founders that a node is started with, if the command names any. */
const foundersIn = (options: Notation.Arguments["options"]): Membership.Membership | undefined => {
  const founders = options.get("founders")
  return founders === undefined ? undefined : Notation.parseMembership(founders)
}

const describeLog = ({ state: { log } }: EngineCluster.Node): string =>
  log.runs.length === 0 ? "-" : log.runs.map(({ start, term }, place) => {
    const end = (log.runs[place + 1]?.start ?? log.last + 1) - 1
    return `${start === end ? start : `${start}-${end}`}@${term}`
  }).join(",")

/** Commands for the nodes of the cluster. */
export const nodes: Commands = {
  settings,
  disks: ({ cluster }) => {
    cluster.disks = 0
  },
  origins: ({ cluster }) => {
    cluster.introductions = Handshakes.make()
  },
  reads: (stage, { words: [id = "", , format] }) => {
    const { cluster } = stage
    if (cluster.introductions === undefined) throw new Error("clusters have no origin")
    cluster.introductions.formats.set(id, Notation.parseNumber(format))
    const node = cluster.nodes.get(id)
    if (node === undefined) return
    node.state = Handshakes.begin(cluster.introductions, node.state)
    EngineCluster.introduce(cluster, node)
  },
  node,
  crash,
  restart: (stage, { options, words: [id] }) => {
    const dead = nodeNamed(stage, id)
    if (dead.isUp) throw new Error(`${id} is up`)
    EngineCluster.restart(stage.cluster, dead, foundersIn(options))
    stage.print(stage.describe(dead))
  },
  wipe: (stage, { options, words: [id] }) => {
    const wiped = nodeNamed(stage, id)
    EngineCluster.wipe(stage.cluster, wiped, foundersIn(options))
    stage.print(stage.describe(wiped))
  },
  damage: (stage, { words }) => loseEntries(stage, words, EngineCluster.damage),
  tear: (stage, { words }) => loseEntries(stage, words, EngineCluster.tear),
  show: (stage, { words }) => {
    const ids: ReadonlyArray<LogPosition.NodeId> = words.length > 0 ? words : [...stage.cluster.nodes.keys()]
    for (const id of ids) {
      const shown = nodeNamed(stage, id)
      stage.print(`${stage.describe(shown)} log=${describeLog(shown)}`)
    }
  }
}
