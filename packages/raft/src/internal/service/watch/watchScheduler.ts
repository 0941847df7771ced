/**
 * All queries that are watched on a node.
 *
 * One of those who wait for another answer works for all of them: after a change it lets the state machine answer the
 * queries again, and wakes those who have news. The others sleep on. When it leaves, another one takes over.
 *
 * The queries are answered in rounds. A round begins after a change, and asks each query that has no answer since then.
 * It is over once `unasked` is empty. Long rounds are done in parts, so consumers come and go in the middle of one.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Exit from "effect/Exit"
import * as MutableHashMap from "effect/MutableHashMap"
import * as Option from "effect/Option"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"
import type { ReadOptions } from "../../driver/requests/reads.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import * as Attachment from "../../primitives/attachment.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { type Again, type Answered, nothing, type Question, Review } from "../localQueries.ts"

export interface Options {
  readonly consistency?: ReadOptions["consistency"] | undefined
  readonly maxAge?: number | undefined
}

/** What a watch needs of a node. `read` takes a `Review` for the state machine of a typed service. */
export interface Node {
  readonly feed: ChangeNotifier
  readonly read: (question: unknown, options?: Options) => Effect.Effect<unknown, RequestError>
}

/** An answer, with the version of the state that it belongs to. */
export interface Last extends Answered {
  /** The version of the feed before the question was asked. */
  readonly version: number
}

/** About how many bytes of answers are kept for those who ask the same. Each also takes `overhead`. */
const maxRecentBytes = 16 * 1024 * 1024
const overhead = 100

/** Lets the state machine answer a question once its state is as fresh as `options` say. */
const ask = (
  { feed, read }: Node,
  options: Options,
  answer: (again: Again) => Answered
): Effect.Effect<Last, RequestError> =>
  Effect.suspend(() => {
    const { version } = feed
    let answered = nothing
    const review = new Review((again) => {
      answered = answer(again)
    })
    return Effect.map(read(review, options), () => ({ ...answered, version }))
  })

/** Asks on behalf of a consumer that has the answer `last`, and again if the node has too much to do. */
export const askPatiently = (
  node: Node,
  question: Question,
  last: Answered,
  maxAge?: number
): Effect.Effect<Last, RequestError> =>
  Effect.catchTag(
    ask(node, { consistency: "stale", maxAge }, (again) => again(question, last)),
    "Busy",
    ({ retryAfter }) => Effect.delay(Effect.suspend(() => askPatiently(node, question, last, maxAge)), retryAfter)
  )

/** One who waits for another answer. */
interface Watcher {
  news: Exit.Exit<Last> | undefined
  /** Undefined until it sleeps. */
  wake: (() => void) | undefined
}

/** A query, and those who have its newest answer and wait for another one. */
interface Query {
  readonly question: Question
  last: Last
  readonly watchers: Set<Watcher>
}

/** So many watchers are woken before the node does something else. */
const mostAtOnce = 32

/** After so many nanoseconds of queries the node does something else. */
const longestTurn = 1_000_000n

/** To read the clock can take longer than a quick query. So this happens after so many of them at most. */
const mostUnmeasured = 8

/** After a round the node rests from it for so many times as long, and for so many milliseconds at most. */
const rest = { share: 9, longest: 200 }

export class WatchScheduler {
  private readonly node: Node
  private readonly queries = MutableHashMap.empty<Question, Query>()
  /** Those that were not asked yet in this round. Empty between two rounds. */
  private readonly unasked = new Set<Query>()
  /** The version of the feed when the newest round began, and before its queries were last asked. */
  private version = -1
  private asked = -1
  /** So many queries run before the clock is read. */
  private unmeasured = 1
  /** How long the queries have taken since the node last rested from them, in nanoseconds. */
  private worked = 0n
  /** Those who have news, and may still sleep. */
  private readonly informed = new Set<Watcher>()
  /** The one who works for all. */
  private worker: Watcher | undefined
  /** What was answered last, for those who ask the same. */
  private readonly recent = MutableHashMap.empty<Question, Last>()
  private recentBytes = 0

  constructor(node: Node) {
    this.node = node
  }

  /**
   * Returns an answer that is as fresh as `options` say. All who ask between two batches of the log share one run of
   * the query. After the next batch it runs again, also on the same state, because it may use the time of the cluster.
   */
  first(question: Question, options: Options): Effect.Effect<Last, RequestError> {
    const { feed } = this.node
    return ask(this.node, options, (again) => {
      const { version } = feed
      const known = Option.getOrUndefined(MutableHashMap.get(this.recent, question))
      if (known?.version === version) return known
      const last = { ...again(question, nothing), version }
      this.remember(question, last)
      return last
    })
  }

  private remember(question: Question, last: Last): void {
    const bytes = overhead + weightOf(last.answer)
    if (this.recentBytes + bytes > maxRecentBytes) {
      MutableHashMap.clear(this.recent)
      this.recentBytes = 0
    }
    this.recentBytes += bytes
    MutableHashMap.set(this.recent, question, last)
  }

  /** Returns the next answer that differs from `last`. */
  next(question: Question, last: Last): Effect.Effect<Last, RequestError> {
    return Effect.suspend(() => {
      const known = Option.getOrUndefined(MutableHashMap.get(this.queries, question))
      if (known === undefined && this.hasMissed(last)) return this.catchUp(question, last)
      if (known !== undefined && last.revision > known.last.revision) this.learn(known, last)
      // Without watchers it is forgotten: they all have news.
      const query = known !== undefined && known.watchers.size > 0 ? known : this.add(question, last)
      if (!Equal.equals(query.last.answer, last.answer)) return Effect.succeed(query.last)
      const watcher: Watcher = { news: undefined, wake: undefined }
      query.watchers.add(watcher)
      return Effect.ensuring(this.wait(watcher), Effect.sync(() => this.leave(query, watcher)))
    })
  }

  private add(question: Question, last: Last): Query {
    const query: Query = { question, last, watchers: new Set() }
    if (MutableHashMap.isEmpty(this.queries)) this.version = last.version
    MutableHashMap.set(this.queries, question, query)
    // It takes part in the round that is under way.
    if (this.unasked.size > 0) this.unasked.add(query)
    return query
  }

  /** Whether no round will ask for what has changed since an answer. */
  private hasMissed({ version }: Last): boolean {
    const { feed } = this.node
    // Quicker: if this says so too often, consumers ask by themselves.
    return version !== feed.version && this.version === feed.version && this.unasked.size === 0
  }

  private catchUp(question: Question, last: Last): Effect.Effect<Last, RequestError> {
    return Effect.flatMap(
      askPatiently(this.node, question, last),
      (now) => Equal.equals(now.answer, last.answer) ? this.next(question, now) : Effect.succeed(now)
    )
  }

  /** Waits for news. If no other watcher works for all, this one does. */
  private wait(watcher: Watcher): Effect.Effect<Last, RequestError> {
    return Effect.suspend(() => {
      this.worker ??= watcher
      const isWorking = this.worker === watcher
      // Quicker: otherwise those who have news would wake each other, one by one.
      if (watcher.news !== undefined && !(isWorking && this.informed.size > 0)) return watcher.news
      return Effect.flatMap(isWorking ? this.turn : this.sleep(watcher), () => this.wait(watcher))
    })
  }

  private sleep(watcher: Watcher): Effect.Effect<void> {
    return Effect.callback((resume) => {
      // Untested: something can only have changed if the fiber has made room for others since `wait` looked.
      if (watcher.news !== undefined || this.worker === watcher) return resume(Effect.void)
      watcher.wake = () => resume(Effect.void)
    })
  }

  /** One turn of the worker. */
  private readonly turn: Effect.Effect<void, RequestError> = Clock.clockWith((clock) => {
    const { feed, read } = this.node
    if (this.informed.size > 0) return this.wakeSome()
    this.asked = feed.version
    if (this.unasked.size === 0) {
      const pause = this.pause()
      if (pause > 0) return Effect.sleep(pause)
      if (this.version === feed.version) return feed.changed(this.version)
      this.version = feed.version
      for (const query of MutableHashMap.values(this.queries)) this.unasked.add(query)
    }
    const review = read(new Review((again) => this.review(again, clock)), { consistency: "stale" })
    return Effect.andThen(Effect.yieldNow, Effect.asVoid(review)).pipe(
      Effect.catchTag("Busy", ({ retryAfter }) => Effect.sleep(retryAfter))
    )
  })

  private wakeSome(): Effect.Effect<void> {
    let left = mostAtOnce
    for (const watcher of this.informed) {
      this.informed.delete(watcher)
      watcher.wake?.()
      if (--left === 0) break
    }
    return Effect.yieldNow
  }

  /** Returns how long to rest before the next round. */
  private pause(): number {
    const pause = Math.min(rest.longest, rest.share * Number(this.worked / 1_000_000n))
    if (pause > 0) this.worked = 0n
    return pause
  }

  /** Answers queries for as long as the node can be without other work. */
  private review(again: Again, clock: Clock.Clock): void {
    const begin = clock.monotonicTimeNanosUnsafe()
    const end = begin + longestTurn
    let now = begin
    let left = this.unmeasured
    for (const query of this.unasked) {
      this.unasked.delete(query)
      // Quicker: consumers come back during a round, and need not be asked for again.
      if (query.last.version >= this.version) continue
      this.answer(query, again)
      // Quicker: otherwise the clock is read after each query.
      if (--left > 0) continue
      const last = now
      now = clock.monotonicTimeNanosUnsafe()
      // Quicker: the clock is not read each time.
      this.unmeasured = now - last > longestTurn / 10n ? 1 : Math.min(mostUnmeasured, 2 * this.unmeasured)
      left = this.unmeasured
      if (now > end) break
    }
    this.worked += now - begin
  }

  private answer(query: Query, again: Again): void {
    try {
      this.learn(query, { ...again(query.question, query.last), version: this.asked })
    } catch (defect) {
      this.inform(query, Exit.die(defect))
    }
  }

  /** Informs those who watch a query if it has another answer. */
  private learn(query: Query, now: Last): void {
    const { answer } = query.last
    if (Equal.equals(now.answer, answer)) {
      // Quicker: an equal answer stays the same object for the next comparison.
      query.last = { ...now, answer }
      return
    }
    this.remember(query.question, now)
    this.inform(query, Exit.succeed(now))
  }

  private inform(query: Query, news: Exit.Exit<Last>): void {
    for (const watcher of query.watchers) {
      watcher.news = news
      this.informed.add(watcher)
    }
    query.watchers.clear()
    this.forget(query)
  }

  private forget(query: Query): void {
    this.unasked.delete(query)
    MutableHashMap.remove(this.queries, query.question)
  }

  private leave(query: Query, watcher: Watcher): void {
    const { watchers } = query
    this.informed.delete(watcher)
    if (watchers.delete(watcher) && watchers.size === 0) this.forget(query)
    // Untested: another one could take over at any time.
    if (this.worker !== watcher) return
    this.worker = firstOf(this.informed) ?? firstOf(firstOf(MutableHashMap.values(this.queries))?.watchers)
    this.worker?.wake?.()
  }
}

const attached = Attachment.make<WatchScheduler>("Watches")

/** Returns what watches a node. Programs on the node and clients outside of the cluster share it. */
export const of = (node: Node): WatchScheduler => {
  const watches = attached.find(node.feed) ?? new WatchScheduler(node)
  attached.attach(node.feed, watches)
  return watches
}

const firstOf = <A>(all: Iterable<A> = []): A | undefined => {
  for (const each of all) return each
  return undefined
}
