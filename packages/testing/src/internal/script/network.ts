/** Script commands for messages and links. */
import * as EngineCluster from "../../EngineCluster.ts"
import { type Command, type Commands, liveNode, type Stage } from "./context.ts"
import * as Notation from "./notation.ts"

/** The maximum number of message rounds or timers that may follow one command. */
export const maxRounds = 2000

export const deliverAll = ({ cluster }: Stage): void => {
  if (!EngineCluster.settle(cluster, maxRounds)) throw new Error("the nodes never stop sending messages")
}

/** Returns the messages that match a command's selector. */
const select = (
  flights: ReadonlyArray<EngineCluster.Flight>,
  words: ReadonlyArray<string>
): ReadonlyArray<EngineCluster.Flight> => {
  const link = words.find((word) => word.includes("→"))
  const [from = "*", to = "*"] = link?.split("→") ?? []
  const ordinal = words.find((word) => /^(first|last|\d+)$/.test(word))
  const tag = words.find((word) => word !== link && word !== ordinal)
  const found = flights.filter((flight) =>
    (from === "*" || flight.message.from === from) && (to === "*" || flight.to === to)
    && (tag === undefined || flight.message._tag === tag)
  )
  if (found.length === 0) throw new Error(`no message matches ${words.join(" ")}`)
  if (ordinal === undefined) return found
  const one = ordinal === "first"
    ? found[0]
    : ordinal === "last"
    ? found.at(-1)
    : found[Notation.parseNumber(ordinal) - 1]
  if (one === undefined) throw new Error(`cannot select message ${ordinal}: only ${found.length} match`)
  return [one]
}

const deliver: Command = (context, { words }) => {
  const { cluster } = context
  if (words.length === 0) return deliverAll(context)
  if (words[0] === "once") return EngineCluster.deliverRound(cluster)
  if (words[0] === "together") {
    const id = words[1] ?? ""
    return EngineCluster.deliver(cluster, id, cluster.flights.filter((flight) => flight.to === id))
  }
  for (const flight of select(cluster.flights, words)) EngineCluster.deliver(cluster, flight.to, [flight])
}

const say: Command = (context, { options, words: [sender = "", , to = "", ...rest] }) => {
  const disk = options.get("disk")
  const incarnation = disk === undefined ? undefined : Notation.parseNumber(disk)
  const cluster = options.get("cluster")
  const past = cluster === undefined ? undefined : { origin: Notation.parseNumber(cluster), founders: 0 }
  const flight = { to, incarnation, past, ...Notation.parseMessage(sender, { words: rest, options }) }
  EngineCluster.deliver(context.cluster, to, [flight])
}

/** Returns the links that match patterns such as `n1→*`, or all links if there is no pattern. */
const matchingLinks = ({ cluster }: Stage, ...words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const all = [...cluster.nodes.keys()]
  const unknown = words.flatMap((word) => word.split("→")).find((id) => id !== "*" && !cluster.nodes.has(id))
  if (unknown !== undefined) throw new Error(`unknown node ${unknown}`)
  const invalid = words.find((word) => word.split("→").length !== 2)
  if (invalid !== undefined) throw new Error(`"${invalid}" is not a link: write n1→n2, or n1→* for all links of n1`)
  return (words.length === 0 ? ["*→*"] : words).flatMap((word) => {
    const [from = "*", to = "*"] = word.split("→")
    return all.filter((id) => from === "*" || id === from).flatMap((sender) =>
      all.filter((id) => (to === "*" || id === to) && id !== sender).map((id) => EngineCluster.link(sender, id))
    )
  })
}

/** Commands for messages and links. */
export const network: Commands = {
  report: (context, { words: [peerDown = "", , , id] }) => {
    const { cluster } = context
    EngineCluster.take(cluster, liveNode(context, id), [{ _tag: "Timer", now: cluster.now, peerDown }])
  },
  deliver,
  say,
  drop: ({ cluster }, { words }) => {
    const dropped = select(cluster.flights, words)
    cluster.flights = cluster.flights.filter((flight) => !dropped.includes(flight))
  },
  duplicate: ({ cluster }, { words }) => {
    const copies = select(cluster.flights, words).map((flight) => ({ ...flight }))
    cluster.flights = [...cluster.flights, ...copies]
  },
  postpone: ({ cluster }, { words }) => {
    const late = select(cluster.flights, words)
    cluster.flights = [...cluster.flights.filter((flight) => !late.includes(flight)), ...late]
  },
  hold: (context, { words }) => {
    const held = select(context.cluster.flights, words)
    context.cluster.flights = context.cluster.flights.filter((flight) => !held.includes(flight))
    context.held = [...context.held, ...held]
  },
  release: (context, { words }) => {
    const released = words.length === 0 ? context.held : select(context.held, words)
    context.held = context.held.filter((flight) => !released.includes(flight))
    context.cluster.flights = [...context.cluster.flights, ...released]
  },
  cut: (context, { words }) => {
    for (const link of matchingLinks(context, ...words)) context.cluster.cut.add(link)
  },
  isolate: (context, { words: [id] }) => {
    for (const link of matchingLinks(context, `${id}→*`, `*→${id}`)) context.cluster.cut.add(link)
  },
  block: (context, { words }) => {
    for (const link of matchingLinks(context, ...words)) context.cluster.blocked.add(link)
  },
  heal: (context, { words }) => {
    const { cluster } = context
    for (const link of matchingLinks(context, ...words)) {
      cluster.cut.delete(link)
      cluster.blocked.delete(link)
    }
    for (const node of cluster.nodes.values()) if (node.isUp) EngineCluster.introduce(cluster, node)
  }
}
