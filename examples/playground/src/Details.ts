/** The details panel: a node's state, the engine's explanation of that state, and buttons that act on the node. */
import { Log, Membership } from "effect-raft/engine"
import type { Figure } from "./Diagram.ts"
import { button, html, keepingFocus } from "./Html.ts"
import { type Cluster, figureOf, type Node } from "./Story.ts"
import * as Summary from "./Summary.ts"

type Act = (command: string) => void

/** The first unused node ID. */
const newId = ({ nodes }: Cluster): string => {
  let number = nodes.size + 1
  while (nodes.has(`n${number}`)) number++
  return `n${number}`
}

/** The maximum number of nodes that fit in the diagram. */
const maxNodes = 7

/** Membership changes go through the leader, so only the leader offers them. */
const changes = (node: Node, cluster: Cluster, act: Act): ReadonlyArray<HTMLButtonElement> => {
  if (node.state.role._tag !== "Leader") return []
  const { id } = node
  const membership = Log.membership(node.state.log)
  const others = [...cluster.nodes.keys()].filter((other) => other !== id)
  const fresh = newId(cluster)
  return [
    ...others.flatMap((other) =>
      Membership.isVoter(membership, other)
        ? [button(`Transfer leadership to ${other}`, () => act(`transfer ${id} to ${other}`))]
        : []
    ),
    ...others.flatMap((other) =>
      Membership.isMember(membership, other)
        ? [button(`Remove ${other}`, () => act(`change ${id} remove ${other}`))]
        : []
    ),
    ...others.filter((other) => !Membership.isMember(membership, other)).map((other) =>
      button(`Add ${other} as a voter`, () => act(`change ${id} add-voter ${other}`))
    ),
    ...cluster.nodes.size < maxNodes ? [button(`Start a new node ${fresh}`, () => act(`node ${fresh} joins`))] : []
  ]
}

/** Cuts or heals the link between two nodes, in both directions. */
export const switchLink = ({ cut }: Cluster, one: string, other: string): string => {
  const both = `${one}→${other} ${other}→${one}`
  return cut.has(`${one}→${other}`) || cut.has(`${other}→${one}`) ? `heal ${both}` : `cut ${both}`
}

const links = ({ id }: Node, cluster: Cluster, act: Act): ReadonlyArray<HTMLButtonElement> => [
  ...[...cluster.nodes.keys()].filter((other) => other !== id).map((other) => {
    const command = switchLink(cluster, id, other)
    const label = `${command.startsWith("cut") ? "Cut" : "Heal"} the link to ${other}`
    return button(label, () => act(command), { "data-key": `link ${other}` })
  }),
  button("Cut all links", () => act(`isolate ${id}`)),
  ...cluster.cut.size > 0 ? [button("Heal all links in the cluster", () => act("heal"))] : []
]

const faults = ({ id, isDiskSlow }: Node, act: Act): ReadonlyArray<HTMLButtonElement> => [
  button("Crash", () => act(`crash ${id}`), { "data-key": "power" }),
  isDiskSlow
    ? button("Make its disk fast", () => act(`disk ${id} fast`), { "data-key": "disk" })
    : button("Make its disk slow", () => act(`disk ${id} slow`), { "data-key": "disk" }),
  ...isDiskSlow ? [button("Finish its writes", () => act(`persist ${id}`))] : []
]

const group = (name: string, buttons: ReadonlyArray<HTMLButtonElement>): ReadonlyArray<HTMLElement> =>
  buttons.length === 0
    ? []
    : [html("div", { class: "actions", role: "group", "aria-label": name }, html("h3", {}, name), ...buttons)]

const actions = (node: Node, cluster: Cluster, act: Act): ReadonlyArray<HTMLElement> => {
  const { id, isUp } = node
  if (!isUp) {
    return group("Node", [
      button("Restart", () => act(`restart ${id}`), { "data-key": "power" }),
      button("Restart with an empty disk", () => act(`wipe ${id}`))
    ])
  }
  const requests = [
    button("Propose a command", () => act(`propose ${id}`)),
    button("Read", () => act(`read ${id}`)),
    button("Fire its timer", () => act(`timeout ${id}`))
  ]
  return [
    ...group("Requests", requests),
    ...group("Node", faults(node, act)),
    ...group("Links", links(node, cluster, act)),
    ...group("Members", changes(node, cluster, act))
  ]
}

const summaryOf = (figure: Figure | undefined, now: number): ReadonlyArray<HTMLElement> => {
  if (figure === undefined) return [html("p", {}, "Select a node to see its state.")]
  const { overview, reasons, title } = Summary.of(figure, now)
  return [
    html("h2", {}, title),
    html("p", {}, overview),
    html("ul", {}, ...reasons.map((reason) => html("li", {}, reason)))
  ]
}

/** Shows a node without actions. */
export const show = (into: HTMLElement, figure: Figure | undefined, now: number): void =>
  into.replaceChildren(...summaryOf(figure, now))

export const render = (into: HTMLElement, cluster: Cluster, id: string | undefined, act: Act): void =>
  keepingFocus(into, () => {
    const node = id === undefined ? undefined : cluster.nodes.get(id)
    show(into, node && figureOf(node), cluster.now)
    if (node !== undefined) into.append(...actions(node, cluster, act))
  })
