/** Commands of a script for messages and links. */
import * as EngineCluster from "../../EngineCluster.ts"
import type { Command, Commands, Stage } from "./context.ts"
import * as Notation from "./notation.ts"

/** How many rounds of messages, or timers, may follow one command. */
export const maxRounds = 2000

export const deliverAll = ({ cluster }: Stage): void => {
  if (!EngineCluster.settle(cluster, maxRounds)) throw new Error("the nodes never stop talking")
}

/** Finds the messages that the words of a command name. */
const select = (
  flights: ReadonlyArray<EngineCluster.Flight>,
  words: ReadonlyArray<string>
): ReadonlyArray<EngineCluster.Flight> => {
  const way = words.find((word) => word.includes("→"))
  const [from = "*", to = "*"] = way?.split("→") ?? []
  const place = words.find((word) => /^(first|last|\d+)$/.test(word))
  const tag = words.find((word) => word !== way && word !== place)
  const found = flights.filter((flight) =>
    (from === "*" || flight.message.from === from) && (to === "*" || flight.to === to)
    && (tag === undefined || flight.message._tag === tag)
  )
  if (found.length === 0) throw new Error(`no message is ${words.join(" ")}`)
  if (place === undefined) return found
  const one = place === "first" ? found[0] : place === "last" ? found.at(-1) : found[Notation.parseNumber(place) - 1]
  if (one === undefined) throw new Error(`there are ${found.length} such messages, not ${place}`)
  return [one]
}

const deliver: Command = (stage, { words }) => {
  const { cluster } = stage
  if (words.length === 0) return deliverAll(stage)
  if (words[0] === "once") return EngineCluster.deliverRound(cluster)
  if (words[0] === "together") {
    const id = words[1] ?? ""
    return EngineCluster.deliver(cluster, id, cluster.flights.filter((flight) => flight.to === id))
  }
  for (const flight of select(cluster.flights, words)) EngineCluster.deliver(cluster, flight.to, [flight])
}

const say: Command = (stage, { options, words: [speaker = "", , to = "", ...rest] }) => {
  const disk = options.get("disk")
  const incarnation = disk === undefined ? undefined : Notation.parseNumber(disk)
  const cluster = options.get("cluster")
  const past = cluster === undefined ? undefined : { origin: Notation.parseNumber(cluster), founders: 0 }
  const flight = { to, incarnation, past, ...Notation.parseMessage(speaker, { words: rest, options }) }
  EngineCluster.deliver(stage.cluster, to, [flight])
}

/** Finds the links that words such as `n1→*` name; all links without a word. */
const ways = ({ cluster }: Stage, ...words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const all = [...cluster.nodes.keys()]
  const stranger = words.flatMap((word) => word.split("→")).find((id) => id !== "*" && !cluster.nodes.has(id))
  if (stranger !== undefined) throw new Error(`there is no node ${stranger}`)
  const unclear = words.find((word) => word.split("→").length !== 2)
  if (unclear !== undefined) throw new Error(`"${unclear}" is no link: write n1→n2, or n1→* for all links of n1`)
  return (words.length === 0 ? ["*→*"] : words).flatMap((word) => {
    const [from = "*", to = "*"] = word.split("→")
    return all.filter((id) => from === "*" || id === from).flatMap((sender) =>
      all.filter((id) => (to === "*" || id === to) && id !== sender).map((id) => EngineCluster.link(sender, id))
    )
  })
}

/** Commands for messages and links. */
export const network: Commands = {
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
  hold: (stage, { words }) => {
    const held = select(stage.cluster.flights, words)
    stage.cluster.flights = stage.cluster.flights.filter((flight) => !held.includes(flight))
    stage.held = [...stage.held, ...held]
  },
  release: (stage, { words }) => {
    const released = words.length === 0 ? stage.held : select(stage.held, words)
    stage.held = stage.held.filter((flight) => !released.includes(flight))
    stage.cluster.flights = [...stage.cluster.flights, ...released]
  },
  cut: (stage, { words }) => {
    for (const way of ways(stage, ...words)) stage.cluster.cut.add(way)
  },
  isolate: (stage, { words: [id] }) => {
    for (const way of ways(stage, `${id}→*`, `*→${id}`)) stage.cluster.cut.add(way)
  },
  block: (stage, { words }) => {
    for (const way of ways(stage, ...words)) stage.cluster.blocked.add(way)
  },
  heal: (stage, { words }) => {
    const { cluster } = stage
    for (const way of ways(stage, ...words)) {
      cluster.cut.delete(way)
      cluster.blocked.delete(way)
    }
    for (const node of cluster.nodes.values()) if (node.isUp) EngineCluster.introduce(cluster, node)
  }
}
