/**
 * Looks up host names so that a slow name does not delay the others.
 *
 * `dns.lookup` cannot be cancelled, and libuv runs lookups on half of its threads, which is two by default. If every
 * dial that times out left its lookup behind, one slow name would fill the queue of the whole process. Dials therefore
 * share the pending lookup of a name, and the names whose last lookup failed slowly take turns on one thread. So if
 * two absent members have slow names and one of them returns, its lookup can wait up to a minute for that of the other.
 *
 * No result is kept: a dial that starts after a lookup has ended starts another.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Clock from "effect/Clock"
import dns from "node:dns"
import type { LookupFunction } from "node:net"

type Callback = Parameters<LookupFunction>[2]

/** A lookup that fails after this many milliseconds marks its name as slow. */
export const slowAfter = 1000
/** The milliseconds after which the next dial abandons a lookup, so that one that never ends blocks no name. */
const abandonAfter = 60_000
const maxSlowNames = 1024

/** `now` returns milliseconds. */
export const make = (resolve: LookupFunction, now: () => number): LookupFunction => {
  const pending = new Map<string, Array<Callback>>()
  /** For each running lookup, the function that abandons it, and when it started. */
  const running = new Map<() => void, number>()
  const slowNames = new Set<string>()
  /** The lookups of slow names. Only the first one runs. */
  const turns: Array<() => void> = []

  const record = (name: string, isSlow: boolean) => {
    slowNames.delete(name)
    if (!isSlow) return
    const [oldest] = slowNames
    if (oldest !== undefined && slowNames.size >= maxSlowNames) slowNames.delete(oldest)
    slowNames.add(name)
  }

  /** Calls `done` exactly once. */
  const run: LookupFunction = (name, options, done) => {
    const startedAt = now()
    const end: Callback = (error, address, family) => {
      if (!running.delete(abandon)) return
      record(name, error !== null && now() - startedAt >= slowAfter)
      done(error, address, family)
    }
    const abandon = () => end(Object.assign(new Error(`the lookup of ${name} timed out`), { code: "ETIMEDOUT" }), [])
    running.set(abandon, startedAt)
    resolve(name, options, end)
  }

  const runInTurn: LookupFunction = (name, options, done) => {
    const start = () =>
      run(name, options, (...result) => {
        turns.shift()
        turns[0]?.()
        done(...result)
      })
    if (turns.push(start) === 1) start()
  }

  return (name, options, done) => {
    for (const [abandon, startedAt] of running) if (now() - startedAt >= abandonAfter) abandon()
    const key = JSON.stringify([name, options])
    const shared = pending.get(key)
    if (shared !== undefined) return void shared.push(done)
    const callbacks = [done]
    pending.set(key, callbacks)
    const start = slowNames.has(name) ? runInTurn : run
    start(name, options, (...result) => {
      pending.delete(key)
      for (const callback of callbacks) callback(...result)
    })
  }
}

/** The real time in milliseconds, because a lookup ignores a test's clock. */
export const realTime = (): number => Monotonic.nowOf(Clock.Clock.defaultValue())

/** All nodes and clients of a process share this function, because they share its threads. */
export const lookup: LookupFunction = make(
  (name, options, done) => dns.lookup(name, options, done),
  realTime
)
