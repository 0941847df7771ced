/** Draws a cluster: nodes in a circle, the links between them, and a dot for each message in flight. */
import type { Node } from "@effect-raft/testing/EngineCluster"
import { Describe, Engine, Log, Membership, type Message, type State } from "effect-raft/engine"
import { keepingFocus, svg } from "./Html.ts"
import * as Names from "./Names.ts"

interface Point {
  readonly x: number
  readonly y: number
}

export type Disk = Node["stored"]

/** A node to draw. A stopped node has only its disk, and a journal has only the IDs of its node's peers. */
export type Figure =
  | { readonly _tag: "Up"; readonly id: string; readonly state: State.State }
  | { readonly _tag: "Down"; readonly id: string; readonly disk: Disk }
  | { readonly _tag: "Unknown"; readonly id: string }

/** A message in flight between two nodes. */
export interface Flight {
  readonly to: string
  readonly message: Message.Message
}

export interface Scene {
  readonly now: number
  readonly nodes: ReadonlyArray<Figure>
  readonly flights: ReadonlyArray<Flight>
  /** The cut links, one entry per direction: `n1→n2`. */
  readonly cut: ReadonlySet<string>
}

const center: Point = { x: 240, y: 222 }
const ring = 165
const size = 46

/** The first node is at the top. An odd count leaves no node at the bottom, so the circle is shifted down. */
const pointOf = (i: number, count: number): Point => {
  const angle = (2 * Math.PI * i) / count - Math.PI / 2
  const lower = count % 2 === 0 ? 0 : (ring * (1 - Math.cos(Math.PI / count))) / 2
  return { x: center.x + ring * Math.cos(angle), y: center.y + lower + ring * Math.sin(angle) }
}

/** A point between two nodes, offset to the right so that both directions are visible. */
const between = (from: Point, to: Point, fraction: number): Point => {
  const dx = to.x - from.x
  const dy = to.y - from.y
  const length = Math.hypot(dx, dy) || 1
  const along = size / length + fraction * (1 - (2 * size) / length)
  return { x: from.x + dx * along - (dy / length) * 9, y: from.y + dy * along + (dx / length) * 9 }
}

/** A node's displayed role. The Raft role is shown only for voters. */
export const roleOf = (figure: Figure): string => {
  if (figure._tag !== "Up") return figure._tag === "Down" ? "down" : ""
  const { id, state } = figure
  const membership = Log.membership(state.log)
  if (!Membership.isMember(membership, id)) return "non-member"
  return Membership.isVoter(membership, id) ? Describe.role(state.role) : "learner"
}

/** A node's term and log, from its memory or its disk. */
interface Contents {
  readonly term: number
  /** The last compacted entry. */
  readonly boundary: number
  readonly last: number
  readonly commit: number
  readonly termAt: (index: number) => number
}

const contentsOf = (figure: Figure): Contents | undefined => {
  if (figure._tag === "Unknown") return undefined
  if (figure._tag === "Down") {
    const { boundary, entries, hardState: { term }, snapshot } = figure.disk
    const termAt = (index: number) => entries[index - 1]?.term ?? 0
    // A disk has no commit index, but a snapshot covers only committed entries.
    return { term, boundary: boundary?.index ?? 0, last: entries.length, commit: snapshot?.index ?? 0, termAt }
  }
  const { commit, log, term } = figure.state
  const termAt = (index: number) => {
    const found = Log.termAt(log, index)
    return typeof found === "number" ? found : 0
  }
  return { term, boundary: log.boundary.index, last: log.last, commit, termAt }
}

/** The last entries as squares, colored by term and filled if committed. */
const logOf = ({ boundary, commit, last, termAt }: Contents): ReadonlyArray<SVGElement> => {
  const first = Math.max(boundary + 1, last - 6)
  const count = Math.max(0, last - first + 1)
  return Array.from({ length: count }, (_, i) => {
    const kind = `entry term${termAt(first + i) % 6}${first + i <= commit ? " committed" : ""}`
    return svg("rect", { x: i * 10 - count * 5, y: size + 6, width: 8, height: 8, rx: 2, class: kind })
  })
}

/** A node's position, display name and selection state. */
interface Appearance {
  readonly at: Point
  readonly name: string
  readonly isSelected: boolean
}

const draw = (figure: Figure, now: number, { at, isSelected, name }: Appearance): SVGElement => {
  const { id } = figure
  const role = roleOf(figure)
  const held = contentsOf(figure)
  const wait = figure._tag === "Up" ? Math.max(0, Math.round(Engine.deadline(figure.state) - now)) : Number.NaN
  const known = held === undefined ? "" : `, term ${held.term}, ${held.last} entries, ${held.commit} committed`
  return svg(
    "g",
    {
      class: `node ${role || "unknown"}${isSelected ? " selected" : ""}`,
      transform: `translate(${at.x} ${at.y})`,
      "data-node": id,
      "data-key": id,
      tabindex: 0,
      role: "button",
      "aria-pressed": String(isSelected),
      "aria-label": `${id}: ${role}${known}`
    },
    svg("title", {}, id),
    svg("circle", { r: size }),
    svg("text", { y: held === undefined ? 5 : -12, class: "id" }, name),
    svg("text", { y: 6 }, role),
    svg("text", { y: 23, class: "small" }, held === undefined ? "" : `term ${held.term}`),
    svg("text", { y: size + 29, class: "small" }, Number.isFinite(wait) ? `timer in ${wait} ms` : ""),
    ...held === undefined ? [] : logOf(held)
  )
}

/** A line between two nodes, dashed if it is cut in either direction. */
const linkOf = (
  scene: Scene,
  points: ReadonlyMap<string, Point>,
  one: string,
  other: string
): ReadonlyArray<SVGElement> => {
  const from = points.get(one)
  const to = points.get(other)
  if (from === undefined || to === undefined) return []
  const isCut = scene.cut.has(`${one}→${other}`) || scene.cut.has(`${other}→${one}`)
  const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y }
  const title = svg("title", {}, `${isCut ? "Heal" : "Cut"} the link between ${one} and ${other}`)
  return [
    svg("line", { ...ends, class: isCut ? "link cut" : "link" }),
    // A wide invisible line is an easier click target.
    svg("line", { ...ends, class: "target", "data-link": `${one} ${other}` }, title)
  ]
}

const dot = (flight: Flight, points: ReadonlyMap<string, Point>, i: number): SVGElement | undefined => {
  const from = points.get(flight.message.from)
  const to = points.get(flight.to)
  if (from === undefined || to === undefined) return undefined
  const { x, y } = between(from, to, Math.min(0.8, 0.3 + 0.1 * i))
  return svg(
    "circle",
    { r: 7, class: `flight ${flight.message._tag}`, style: `transform: translate(${x}px, ${y}px)` },
    svg("title", {}, Describe.message(flight.message))
  )
}

/** Condenses a name that is too wide for its circle. */
const squeeze = (name: SVGTextElement): void => {
  const width = 2 * size - 14
  if (name.getComputedTextLength() <= width) return
  name.setAttribute("textLength", String(width))
  name.setAttribute("lengthAdjust", "spacingAndGlyphs")
}

const pointsOf = ({ nodes }: Scene): ReadonlyMap<string, Point> =>
  new Map(nodes.map(({ id }, i) => [id, pointOf(i, nodes.length)] as const))

export const render = (into: SVGSVGElement, scene: Scene, selected: string | undefined): void => {
  const { flights, nodes, now } = scene
  const points = pointsOf(scene)
  const links = nodes.flatMap(({ id }, i) => nodes.slice(i + 1).flatMap((other) => linkOf(scene, points, id, other.id)))
  const dots = [...Map.groupBy(flights, ({ message, to }) => `${message.from}→${to}`).values()]
    .flatMap((onLink) => onLink.flatMap((flight, i) => dot(flight, points, i) ?? []))
  const names = Names.shorten(nodes.map(({ id }) => id))
  const figures = nodes.map((node, i) => {
    const { id } = node
    return draw(node, now, { at: points.get(id) ?? center, name: names[i] ?? id, isSelected: id === selected })
  })
  keepingFocus(into, () => into.replaceChildren(...links, ...figures, ...dots))
  for (const name of into.querySelectorAll<SVGTextElement>(".id")) squeeze(name)
}

/** Moves the dot of a delivered message to its receiver, and removes it. The cluster does not wait for this. */
export const arrive = (into: SVGSVGElement, scene: Scene, flight: Flight, duration: number): void => {
  const points = pointsOf(scene)
  const to = points.get(flight.to)
  const element = dot(flight, points, 0)
  if (element === undefined || to === undefined) return
  element.classList.add("arriving")
  into.append(element)
  element.animate({ transform: `translate(${to.x}px, ${to.y}px)`, opacity: 0 }, duration)
    .addEventListener("finish", () => element.remove())
}
