/**
 * Several typed services in one state machine, with one log.
 *
 * The log holds the commands of the first service as if the node ran it alone. So a node that has run it alone can add
 * services and keep its log. The commands of the other services begin with the name of their service. Only members that
 * run all of them can read such a log, so the cluster first agrees on each service (`StateMachine.abilities`).
 */
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Text from "../../shared/Text.ts"
import * as Codecs from "./codec/codecs.ts"
import { DueHandlers } from "./dueHandlers.ts"
import * as HandlerResult from "./handlerResult.ts"
import type { Described } from "./registry.ts"
import type { Apply, Look, Options } from "./stateMachine.ts"
import type { StateCodec } from "./upgrade/stateMigrations.ts"
import * as Selector from "./watch/selector.ts"

/** A service as a node runs it. */
export interface Part {
  readonly described: Described
  readonly initial: unknown
  readonly handlers: object
  readonly snapshots: StateCodec
  /** See `Replicated.LayerOptions`. */
  readonly due: ((state: unknown) => number) | undefined
  readonly onDue: ((state: unknown, now: number) => unknown) | undefined
}

/** The services of a node, and the names of those that it has given up. */
export interface Parts {
  readonly first: Part
  readonly others: ReadonlyArray<Part>
  readonly retired: ReadonlyArray<string>
}

/** The ability of members that run the service `id` beside the first one; see `StateMachine.abilities`. */
export const besideAbility = (id: string, { first }: Parts): string => `${id} beside ${first.described.id}`

/** The ability of members whose release of the service has a `due`. */
const dueAbility = (id: string): string => `${id}+due`

/** What stands before the names of a service's commands and queries. */
export const prefixOf = ({ described: { id } }: Part, { first }: Parts): string =>
  id === first.described.id ? "" : `${id}/`

const never = Number.POSITIVE_INFINITY

/** Runs an effect that logs a line. */
type Log = (line: Effect.Effect<void>) => void

const timedChangesOf = ({ described, due, onDue }: Part, log: Log): DueHandlers =>
  new DueHandlers({ id: described.id, codecs: described.codecs, due, onDue, log })

/**
 * Returns what the state machine of a node needs. Call it anew for each node. `log` gets the mistakes in changes that
 * no command makes.
 */
export const optionsOf = (parts: Parts, log: Log = () => {}): Options =>
  parts.others.length + parts.retired.length === 0 ? alone(parts.first, log) : together(parts, log)

const alone = (part: Part, log: Log): Options => {
  const { described: { codecs, id }, due, handlers, initial } = part
  const timed = timedChangesOf(part, log)
  const several = snapshotsOf(
    { first: part, others: [], retired: [] },
    (states, _, value) => states.with(part, value, 1)
  )
  const snapshots: StateCodec = {
    ...part.snapshots,
    // Others may have run beside it until they were retired.
    *decode(source) {
      return statesOf(yield* several.decode(source)).of(part)
    }
  }
  return {
    id,
    codecs,
    snapshots,
    initial,
    handlers,
    ...(due !== undefined && {
      abilities: [dueAbility(id)],
      due: (state, agreed) => agreed.includes(dueAbility(id)) ? timed.dueOf(state) : never,
      onDue: (state, now) => ({ state: timed.change(state, now), parts: undefined })
    })
  }
}

/** The state of one service, with a number that grows with each new state. */
interface Cell {
  readonly value: unknown
  readonly revision: number
}

type Cells = ReadonlyMap<string, Cell>

/** The states of several services. Immutable, like each of them. */
class States {
  readonly cells: Cells
  constructor(cells: Cells) {
    this.cells = cells
  }

  of({ described: { id }, initial }: Part): unknown {
    const cell = this.cells.get(id)
    return cell === undefined ? initial : cell.value
  }

  with(part: Part, value: unknown, revision: number): States {
    return Object.is(value, this.of(part))
      ? this
      : new States(new Map(this.cells).set(part.described.id, { value, revision }))
  }
}

/** What the state machine holds comes from `initial`, from the functions below and from snapshots. */
const statesOf = (state: unknown): States => state as States

const ownerIn = (parts: Parts, tag: string): Part =>
  parts.others.find((part) => tag.startsWith(prefixOf(part, parts))) ?? parts.first

/** Names a command or a query for people, by its name in the log. */
const nameIn = (parts: Parts) => (tag: string): string => {
  const owner = ownerIn(parts, tag)
  return `${owner.described.id}.${tag.slice(prefixOf(owner, parts).length)}`
}

const together = (parts: Parts, log: Log): Options => {
  const { first, others, retired } = parts
  const all = [first, ...others]
  const timed = all.filter(({ due }) => due !== undefined).map((part) => ({ part, changes: timedChangesOf(part, log) }))
  const timedIn = (agreed: ReadonlyArray<string>) =>
    timed.filter(({ part }) => agreed.includes(dueAbility(part.described.id)))
  let revision = 0
  const replace = (states: States, part: Part, value: unknown): States => states.with(part, value, ++revision)
  const owner = (tag: string): Part => ownerIn(parts, tag)
  return {
    id: first.described.id,
    codecs: codecsOf(parts, replace),
    snapshots: snapshotsOf(parts, replace),
    initial: new States(new Map()),
    handlers: handlersOf(parts, replace),
    abilities: [
      ...others.map(({ described: { id } }) => besideAbility(id, parts)),
      ...all.filter(({ due }) => due !== undefined).map(({ described: { id } }) => dueAbility(id)),
      ...retired.flatMap((id) => [`-${besideAbility(id, parts)}`, `-${dueAbility(id)}`])
    ],
    due: (state, agreed) =>
      Math.min(...timedIn(agreed).map(({ changes, part }) => changes.dueOf(statesOf(state).of(part)))),
    onDue: (state, now, agreed) => {
      const before = statesOf(state)
      const woken = timedIn(agreed).filter(({ changes, part }) => changes.dueOf(before.of(part)) <= now)
      const after = woken.reduce(
        (states, { changes, part }) => replace(states, part, changes.change(states.of(part), now)),
        before
      )
      return { state: after, parts: woken.map(({ part }) => part.described.id) }
    },
    revisionOf: (state, tag) => statesOf(state).cells.get(owner(tag).described.id)?.revision ?? 0,
    nameOf: nameIn(parts)
  }
}

type Replace = (states: States, part: Part, value: unknown) => States

/** The functions of all services, each on the state of its own. */
const handlersOf = (parts: Parts, replace: Replace): object => {
  const ignore: Apply = (states) => [states, undefined]
  const handlers = new Map<string, Apply | Look>([[ignored, ignore]])
  for (const part of [parts.first, ...parts.others]) {
    const { commands, queries } = part.described
    const functions = new Map<string, unknown>(Object.entries(part.handlers))
    for (const tag of Object.keys(commands)) {
      // The compiler checked it against the schemas of the service.
      const own = functions.get(tag) as Apply
      const apply: Apply = (state, payload, at, now) => {
        const states = statesOf(state)
        const outcome = own(states.of(part), payload, at, now)
        // The state machine tells all else apart.
        return HandlerResult.isPair(outcome) ? [replace(states, part, outcome[0]), outcome[1]] : outcome
      }
      handlers.set(prefixOf(part, parts) + tag, apply)
    }
    for (const tag of Object.keys(queries)) {
      const own = functions.get(tag) as Look
      const look: Look = (state, payload, applied, now) => own(statesOf(state).of(part), payload, applied, now)
      const partOf = Selector.find(own)
      if (partOf !== undefined) Selector.attach(look, (state, payload) => partOf(statesOf(state).of(part), payload))
      handlers.set(prefixOf(part, parts) + tag, look)
    }
  }
  return Object.fromEntries(handlers)
}

/** Stands for the commands of services that the node has given up. */
const ignored = ""

const codecsOf = (parts: Parts, replace: Replace): Codecs.Codecs => {
  const all = [parts.first, ...parts.others]
  const commands = Object.fromEntries(
    all.flatMap((part) =>
      Object.entries(part.described.commands).map(([tag, command]) => [prefixOf(part, parts) + tag, command])
    )
  )
  const codecs = Codecs.make({ commands, state: Schema.Null, nameOf: nameIn(parts) })
  const retired = parts.retired.map((id) => `[${JSON.stringify(`${id}/`).slice(0, -1)}`)
  return {
    ...codecs,
    decodeCommand: (text) =>
      retired.some((head) => text.startsWith(head)) ? [ignored, undefined] : codecs.decodeCommand(text),
    checkState: (before, after, onInvalid) => {
      for (const part of all) {
        const fault = part.described.codecs.checkState(statesOf(before).of(part), statesOf(after).of(part), onInvalid)
        if (fault !== undefined) return fault
      }
      return undefined
    },
    settle: (before, after) =>
      all.reduce((states, part) => {
        const value = part.described.codecs.settle(statesOf(before).of(part), states.of(part))
        return replace(states, part, value)
      }, statesOf(after))
  }
}

const opening = "[\"effect-raft/services\","
const comma = Text.encode(",")

/**
 * `["effect-raft/services",{"app/A":…,"app/B":…},["app/C"]]`, with the names of retired services at the end. While no
 * other service has changed its state, and none is retired, the snapshot is that of the first service alone. So members
 * that run only that service can read it.
 */
const snapshotsOf = ({ first, others, retired }: Parts, replace: Replace): StateCodec => {
  const all = [first, ...others]
  function* read(source: Parameters<StateCodec["read"]>[0]): ReturnType<StateCodec["read"]> {
    let states = new States(new Map())
    if (!(yield* source.startsWith(opening))) return replace(states, first, yield* first.snapshots.read(source))
    yield* source.expect("[")
    yield* source.value()
    yield* source.expect(",")
    yield* source.expect("{")
    do {
      const id: unknown = JSON.parse(yield* source.value())
      yield* source.expect(":")
      const part = all.find(({ described }) => described.id === id)
      if (part !== undefined) states = replace(states, part, yield* part.snapshots.read(source))
      else if (retired.some((each) => each === id)) yield* source.value()
      else {
        throw new Codecs.Unsupported(
          `it has a state of ${id}, and this release does not run that service. ` +
            `Start the node with a release that does, or that has Replicated.retired("${id}")`
        )
      }
    } while ((yield* source.expect(",", "}")) === ",")
    yield* source.expect(",")
    const gone: unknown = JSON.parse(yield* source.value())
    yield* source.expect("]")
    const lost = all.find(({ described: { id } }) => Array.isArray(gone) && gone.includes(id))
    if (lost !== undefined) {
      throw new Codecs.Unsupported(
        `${lost.described.id} was retired, and its state is gone. Give the service another name`
      )
    }
    return states
  }
  return {
    *encode(state) {
      const states = statesOf(state)
      const changed = others.filter((part) => !Object.is(states.of(part), part.initial))
      if (changed.length + retired.length === 0) return yield* first.snapshots.encode(states.of(first))
      let before = `${opening}{`
      for (const part of [first, ...changed]) {
        yield Text.encode(`${before}${JSON.stringify(part.described.id)}:`)
        yield* part.snapshots.encode(states.of(part))
        before = ","
      }
      yield Text.encode(`},${JSON.stringify(retired)}]`)
    },
    // With all states, also those that a snapshot leaves out because they have not changed.
    keep(state) {
      const kept = all.map((part) => part.snapshots.keep(statesOf(state).of(part)))
      return {
        form: kept.map(({ form }) => form).join("+"),
        *bytes() {
          for (const { bytes } of kept) {
            yield* bytes()
            yield comma
          }
        }
      }
    },
    read,
    *decode(source) {
      const states = yield* read(source)
      yield* source.finish()
      return states
    }
  }
}
