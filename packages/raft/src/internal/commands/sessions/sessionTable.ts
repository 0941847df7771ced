/**
 * The ledger decides which commands count, and holds the time of the cluster. Every node keeps it beside the state
 * machine.
 *
 * A command that crosses the network may reach the log twice, because its sender repeats it until a leader has it. So
 * the sender opens a session, and numbers its commands. A command counts if it has the next number of its session, and
 * does nothing otherwise. All nodes read the same log, so their ledgers agree, and a snapshot contains the ledger.
 *
 * The ledger forgets the session that was used least recently when there are too many. It never looks at a clock: a
 * client that was quiet for a night keeps its session.
 */
import * as Schema from "effect/Schema"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Marks, Numbered } from "../entryFormat.ts"
import * as SessionKey from "./sessionKey.ts"

// The newest numbers that were withdrawn before their commands could count. So a member can say that a command did not
// happen, and never will.
//
// It is no part of the ledger in a snapshot. A node that does not find a number here does not know.

/** How many sessions it remembers, and how many withdrawals of each. */
const most = { sessions: 1024, ofSession: 256 }

/** The numbers from `first` to `last`. A client may withdraw any number of them at once. */
interface Range {
  readonly first: number
  readonly last: number
}

class Withdrawals {
  /** The session that was used last comes last. */
  private readonly all = new Map<Index, Array<Range>>()

  add(session: Index, first: number, last: number): void {
    const ranges = this.all.get(session) ?? []
    ranges.push({ first, last })
    if (ranges.length > most.ofSession) ranges.shift()
    this.all.delete(session)
    this.all.set(session, ranges)
    const [oldest] = this.all.keys()
    if (oldest !== undefined && this.all.size > most.sessions) this.all.delete(oldest)
  }

  has(session: Index, number: number): boolean {
    return this.all.get(session)?.some(({ first, last }) => first <= number && number <= last) === true
  }

  clear(): void {
    this.all.clear()
  }
}

/** How many sessions there are at most. It decides which commands count, so it belongs to the format of the log. */
export const maxSessions = 16_384

/** A session. Its name is the index of the entry that opened it. */
export interface Session {
  /** The random key with which the sender opened the session, as hexadecimal digits. */
  readonly key: string
  /** The number of the next command that counts. */
  next: number
  /** The last entry that named the session. */
  used: Index
}

const Saved = Schema.Struct({
  version: Schema.Literal(1),
  now: Schema.Finite,
  agreed: Schema.Array(Schema.String),
  sessions: Schema.Array(Schema.Tuple([Schema.Finite, Schema.String, Schema.Finite, Schema.Finite]))
})

/** The ledger as a snapshot holds it. */
export type Saved = typeof Saved.Type

/** Reads the ledger of a snapshot; undefined if this version cannot read it. */
export const decode = (json: unknown): Saved | undefined => Schema.is(Saved)(json) ? json : undefined

export class SessionTable {
  /** Set when the ledger has read entries that the state machine will not apply. */
  isAhead = false
  private time = 0
  private agreements: ReadonlyArray<string> = []
  private sessions = new Map<Index, Session>()
  private names = new Map<string, Index>()
  readonly withdrawals = new Withdrawals()
  /**
   * Copies of the sessions from the time when this list was made. The one that was used least recently comes last, and
   * `forgetOldest` looks at it first.
   */
  private oldest: Array<Session & { readonly name: Index }> = []

  /** The time of the cluster in milliseconds, as of the last entry that told it. */
  get now(): number {
    return this.time
  }

  /** What all members of the cluster can do. */
  get agreed(): ReadonlyArray<string> {
    return this.agreements
  }

  find(session: Index): Readonly<Session> | undefined {
    return this.sessions.get(session)
  }

  /** Returns the name of the session with this key, if its entry was applied. */
  named(key: string): Index | undefined {
    return this.names.get(key)
  }

  /** Applies the marks of the entry at `index`, and returns whether its command counts. */
  admit(index: Index, { agreed, isWithdrawn, key, numbered, time }: Marks): boolean {
    if (time !== undefined && time > this.time) this.time = time
    if (agreed !== undefined) this.agreements = agreed
    if (key !== undefined) this.open(index, SessionKey.toText(key))
    if (numbered === undefined) return true
    if (isWithdrawn === undefined) return this.count(index, numbered.session, numbered.number)
    this.withdraw(index, numbered)
    return false
  }

  /** Does the same for a command with a number and no other marks. */
  count(index: Index, name: Index, number: number): boolean {
    const session = this.use(index, name)
    if (session?.next !== number) return false
    session.next++
    return true
  }

  private withdraw(index: Index, { number, session: name }: Numbered): void {
    const session = this.use(index, name)
    if (session === undefined || number < session.next) return
    this.withdrawals.add(name, session.next, number)
    session.next = number + 1
  }

  private use(index: Index, name: Index): Session | undefined {
    const session = this.sessions.get(name)
    if (session !== undefined) session.used = index
    return session
  }

  /** Whether no entry has changed the ledger yet. */
  get isEmpty(): boolean {
    return this.time === 0 && this.agreements.length === 0 && this.sessions.size === 0
  }

  save(): Saved {
    const sessions = [...this.sessions].map(([name, { key, next, used }]) => [name, key, next, used] as const)
    return { version: 1, now: this.time, agreed: this.agreements, sessions }
  }

  /** Replaces the ledger by that of a snapshot. A snapshot without one was taken while the ledger was empty. */
  restore(saved: Saved | undefined): void {
    const { agreed = [], now = 0, sessions = [] } = saved ?? {}
    this.time = now
    this.agreements = agreed
    this.sessions = new Map(sessions.map(([name, key, next, used]) => [name, { key, next, used }]))
    this.names = new Map([...sessions].reverse().map(([name, key]) => [key, name]))
    // Untested: the rest of the list stays in order, because a node only restores later states.
    this.oldest = []
    this.withdrawals.clear()
    this.isAhead = false
  }

  private open(name: Index, key: string): void {
    this.sessions.set(name, { key, next: 1, used: name })
    // The log may hold the entry twice. The sender uses the first session, and nobody uses the second one.
    if (!this.names.has(key)) this.names.set(key, name)
    if (this.sessions.size > maxSessions) this.forgetOldest()
  }

  /**
   * Forgets the session that was used least recently. Sessions that were used after the list was made are newer than
   * all others in it, so this function skips them. So one list serves many calls.
   */
  private forgetOldest(): void {
    for (;;) {
      const candidate = this.oldest.pop()
      if (candidate === undefined) {
        this.oldest = [...this.sessions].map(([name, session]) => ({ ...session, name }))
          .sort((left, right) => right.used - left.used)
      } else if (this.sessions.get(candidate.name)?.used === candidate.used) {
        this.sessions.delete(candidate.name)
        if (this.names.get(candidate.key) === candidate.name) this.names.delete(candidate.key)
        return
      }
    }
  }
}
