/** A store of expiring keys on `node:sqlite` in WAL mode, with an optional bug. */
import { Effect, Stream } from "effect"
import type { StateMachine } from "effect-raft"
import { DatabaseSync } from "node:sqlite"
import { setImmediate } from "node:timers/promises"

/** How the store reaches its writes. The debugger must follow each way. */
export const styles = ["synchronous code", "promises", "a generator", "the caller of a suspended function"] as const

export type Style = (typeof styles)[number]

export interface Options {
  readonly style?: Style
  readonly bug?:
    | "splits apply"
    | "splits wake"
    | "ignores the position of wake"
    | "has a wake with two parameters"
    | "rounds the stored position"
    | "rounds the position in snapshots"
    | "omits the position from snapshots"
    | "omits the deadlines from snapshots"
    | "reads the clock in wake"
    | "merges a snapshot into its state"
    | "does not compare the log's ID"
    | "loses the log's ID in reset"
}

const empty = { keys: {} as Record<string, number | null>, position: { term: 0, index: 0 } }

type State = typeof empty

const rounded = ({ index, term }: State["position"]) => ({ term, index: Math.floor(index) })

const machineOn = (database: DatabaseSync, { bug, style }: Options): StateMachine.StateMachine["Service"] => {
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE IF NOT EXISTS t (k PRIMARY KEY, v)")
  const get = (key: string) => JSON.parse(String(database.prepare("SELECT v FROM t WHERE k = ?").get(key)?.v ?? "null"))
  const put = (key: string, value: unknown) =>
    database.prepare("REPLACE INTO t VALUES (?, ?)").run(key, JSON.stringify(value))
  let state: State = { keys: get("keys") ?? empty.keys, position: get("position") ?? empty.position }
  let written = Promise.resolve()

  const write = ({ keys, position }: State, isSplit: boolean) => {
    if (!isSplit) database.exec("BEGIN")
    put("keys", keys)
    put("position", bug === "rounds the stored position" ? rounded(position) : position)
    if (!isSplit) database.exec("COMMIT")
  }
  const store = (next: State, isSplit = false) => {
    state = next
    if (style === "promises") written = written.then(() => setImmediate()).then(() => write(next, isSplit))
    else write(next, isSplit)
  }
  const settled = Effect.suspend(() => style === "promises" ? Effect.promise(() => written) : Effect.void)
  const change = (next: () => State) => Effect.andThen(Effect.sync(() => store(next())), settled)
  const suspend = async () => void await setImmediate()

  const applyOne = ({ now = 0, payload, position }: StateMachine.Command) => {
    if (style === "the caller of a suspended function") void suspend()
    // This uses Node's shared buffer pool, which a read of the directory must not disturb.
    const key = Buffer.from(payload).toString()
    store({ keys: { ...state.keys, [key]: now + 60_000 }, position }, bug === "splits apply")
  }
  const applyLater = (command: StateMachine.Command) => Effect.sync(() => applyOne(command))
  const wake = (now: number, position: State["position"]) => {
    const keys = Object.fromEntries(Object.entries(state.keys).filter(([, at]) => at === null || at > now))
    if (bug === "reads the clock in wake") keys[Date.now()] = null
    store({ keys, position: bug === "ignores the position of wake" ? state.position : position }, bug === "splits wake")
  }

  return {
    disk: {
      bind: ({ id }) =>
        Effect.suspend(() =>
          get("log") === id || bug === "does not compare the log's ID"
            ? Effect.void
            : Effect.map(change(() => empty), () => void put("log", id))
        ),
      position: Effect.map(settled, () => state.position),
      reset: change(() => {
        if (bug === "loses the log's ID in reset") put("log", null)
        return empty
      })
    },
    apply: style === "a generator"
      ? Effect.fnUntraced(function*(commands) {
        return yield* Effect.forEach(commands, applyLater)
      })
      : (commands) => Effect.tap(Effect.sync(() => commands.map(applyOne)), settled),
    due: () => Math.min(...Object.values(state.keys).map((at) => at ?? Number.POSITIVE_INFINITY)),
    wake: bug === "has a wake with two parameters"
      ? (now) => wake(now, state.position)
      : (now, _, position) => wake(now, position!),
    read: () => Effect.map(settled, () => Object.keys(state.keys)),
    snapshot: Effect.map(settled, () => {
      const saved: Partial<State> = { ...state }
      if (bug === "omits the position from snapshots") delete saved.position
      if (bug === "rounds the position in snapshots") saved.position = rounded(state.position)
      if (bug === "omits the deadlines from snapshots") {
        saved.keys = Object.fromEntries(Object.keys(state.keys).map((key) => [key, null]))
      }
      return Stream.succeed(Buffer.from(JSON.stringify(saved)))
    }),
    restore: (bytes) =>
      Effect.flatMap(
        Stream.runCollect(bytes),
        (chunks) => change(() => {
          const next: State = { ...state, ...JSON.parse(Buffer.concat(chunks).toString()) }
          return bug === "merges a snapshot into its state" ? { ...next, keys: { ...state.keys, ...next.keys } } : next
        })
      )
  }
}

export const openStore = (directory: string, options: Options) =>
  Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(`${directory}/store.db`)),
    (database) => Effect.sync(() => database.close())
  ).pipe(Effect.map((database) => machineOn(database, options)))
