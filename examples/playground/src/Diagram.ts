/** Draws a cluster: nodes in a circle, the links between them, and a dot for each message in flight. */
import { Describe, Engine, Log, Membership, type Message, type State } from "effect-raft/engine"
import { svg } from "./Html.ts"
import * as Names from "./Names.ts"

interface Point {
  readonly x: number
  readonly y: number
}

/** A node to draw. If its state is unknown, only its ID is drawn. */
export interface Figure {
  readonly id: string
  readonly isUp: boolean
  readonly state: State.State | undefined
}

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
export const roleOf = ({ id, isUp, state }: Figure): string => {
  if (!isUp) return "down"
  if (state === undefined) return ""
  const membership = Log.membership(state.log)
  if (!Membership.isMember(membership, id)) return "non-member"
  return Membership.isVoter(membership, id) ? Describe.role(state.role) : "learner"
}

/** The last entries as squares, colored by term and filled if committed. */
const logOf = ({ commit, log }: State.State): ReadonlyArray<SVGElement> => {
  const first = Math.max(log.boundary.index + 1, log.last - 6)
  const count = Math.max(0, log.last - first + 1)
  return Array.from({ length: count }, (_, i) => {
    const index = first + i
    const term = Log.termAt(log, index)
    const kind = `entry term${typeof term === "number" ? term % 6 : 0}${index <= commit ? " committed" : ""}`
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
  const { id, isUp, state } = figure
  const role = roleOf(figure)
  const wait = state === undefined ? Number.POSITIVE_INFINITY : Math.max(0, Math.round(Engine.deadline(state) - now))
  const known = state === undefined ? "" : `, term ${state.term}, ${state.log.last} entries, ${state.commit} committed`
  return svg(
    "g",
    {
      class: `node ${role.replaceAll(" ", "-")}${isSelected ? " selected" : ""}${
        state === undefined ? " unknown" : ""
      }`,
      transform: `translate(${at.x} ${at.y})`,
      "data-node": id,
      tabindex: 0,
      role: "button",
      "aria-pressed": String(isSelected),
      "aria-label": `${id}: ${role}${known}`
    },
    svg("title", {}, id),
    svg("circle", { r: size }),
    svg("text", { y: state === undefined ? 5 : -12, class: "id" }, name),
    svg("text", { y: 6 }, role),
    svg("text", { y: 23, class: "small" }, state === undefined ? "" : `term ${state.term}`),
    svg("text", { y: size + 29, class: "small" }, isUp && Number.isFinite(wait) ? `timer in ${wait} ms` : ""),
    ...state === undefined ? [] : logOf(state)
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

/** The dot of each message, so that it can be animated. */
export type Dots = ReadonlyMap<Flight, SVGElement>

const pointsOf = ({ nodes }: Scene): ReadonlyMap<string, Point> =>
  new Map(nodes.map(({ id }, i) => [id, pointOf(i, nodes.length)] as const))

export const render = (into: SVGSVGElement, scene: Scene, selected: string | undefined): Dots => {
  const { flights, nodes, now } = scene
  const points = pointsOf(scene)
  const links = nodes.flatMap(({ id }, i) => nodes.slice(i + 1).flatMap((other) => linkOf(scene, points, id, other.id)))
  const dots = new Map<Flight, SVGElement>()
  const countByLink = new Map<string, number>()
  for (const flight of flights) {
    const link = `${flight.message.from}→${flight.to}`
    const i = countByLink.get(link) ?? 0
    countByLink.set(link, i + 1)
    const element = dot(flight, points, i)
    if (element !== undefined) dots.set(flight, element)
  }
  const names = Names.shorten(nodes.map(({ id }) => id))
  const figures = nodes.map((node, i) => {
    const { id } = node
    return draw(node, now, { at: points.get(id) ?? center, name: names[i] ?? id, isSelected: id === selected })
  })
  into.replaceChildren(...links, ...figures, ...dots.values())
  for (const name of into.querySelectorAll<SVGTextElement>(".id")) squeeze(name)
  return dots
}

/** Moves a message's dot to its receiver. */
export const travel = (dots: Dots, flight: Flight, scene: Scene): void => {
  const points = pointsOf(scene)
  const from = points.get(flight.message.from)
  const to = points.get(flight.to)
  const element = dots.get(flight)
  if (element === undefined || from === undefined || to === undefined) return
  const { x, y } = between(from, to, 1)
  element.setAttribute("style", `transform: translate(${x}px, ${y}px)`)
}
