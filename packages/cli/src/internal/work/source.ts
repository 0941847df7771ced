/** What the commands need from each place that keeps background work: the stores, `SqlQueue`, cron and outboxes. */
import type * as Overview from "@effect-raft/stores/Overview"
import type { RaftStatus } from "effect-raft/Raft"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import type { Cluster } from "../connection/connect.ts"
import * as DataMembers from "../console/dataMembers.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"

interface Origin {
  readonly kind: Overview.Work["kind"] | "outbox"
  /** The table of a `SqlQueue`. */
  readonly table?: string
}

export interface Work extends Omit<Overview.Work, "done" | "kind">, Origin {
  /** Absent for an outbox and a job of `ReplicatedCron`, which do not count their successes. */
  readonly done?: number
  /** For a `SqlQueue`: how long its oldest waiting job has been due. */
  readonly oldestWaitingMillis?: number
  /** For a job of `ReplicatedCron`: a Unix time in milliseconds, or null if no success is recorded. */
  readonly lastSuccess?: number | null
}

export interface FailedWork extends Omit<Overview.Failure, "kind">, Origin {}

/** An item of an outbox that is failing or has run for long. The rest of its group waits for it. */
export interface BlockedWork extends Origin {
  readonly name: string
  readonly id: string
  /** The time since its first failure. Without one, it is the time since the item became due. */
  readonly blockedMillis: number
  readonly attempts: number
  /** The time until its next attempt; null while one runs. */
  readonly dueInMillis: number | null
  /** The cause of its last failure. */
  readonly why: string | null
}

export interface Listing {
  readonly work: ReadonlyArray<Work>
  readonly failures: ReadonlyArray<FailedWork>
  readonly blocked?: ReadonlyArray<BlockedWork>
}

export const empty: Listing = { work: [], failures: [] }

export type Item = Pick<FailedWork, "id" | "kind" | "name" | "table">

export type Action = "retry" | "delete"

export interface Changes {
  readonly changed: ReadonlyArray<Item>
  /** One sentence for each item that was found and kept. */
  readonly refusals: ReadonlyArray<string>
}

export const unchanged: Changes = { changed: [], refusals: [] }

/** Receives the result of each batch: how many failures it has changed, and a sentence for each that it has kept. */
export type OnBatch = (count: number, refusals?: ReadonlyArray<string>) => void

/** The failures that some work had when they were listed. Later ones are left alone, so `apply` always ends. */
export interface Selection extends Origin {
  readonly count: number
  /** Goes through them in their original order, one bounded batch at a time. Skips those that are no longer failed. */
  readonly apply: (action: Action, onBatch: OnBatch) => Request<void>
}

/** A cluster, and its members that hold data and have responded. */
export interface Target extends Cluster {
  readonly nodes: readonly [string, ...Array<string>]
  readonly statuses: ReadonlyArray<RaftStatus>
}

/** The cluster runs a source, but this installation or the members' settings do not give access to it. */
export class Skipped extends Data.TaggedError("Skipped")<{ readonly message: string }> {}

export type Request<A> = Effect.Effect<A, Skipped | { readonly message: string }, Scope>

/** A source that the cluster does not run has no work. */
export interface Source {
  /** Names the work in a message. */
  readonly title: string
  readonly list: (target: Target) => Request<Listing>
  readonly retry: (target: Target, name: string, id: string) => Request<Changes>
  readonly delete: (target: Target, name: string, id: string) => Request<Changes>
  /** Work with this name that has no failures has a selection too. */
  readonly select: (target: Target, name: string) => Request<ReadonlyArray<Selection>>
}

/** How long the other members may take to respond after the first one, in milliseconds. */
const patience = 1000

export const targetOf = Effect.fnUntraced(
  function*(cluster: Cluster) {
    const [first, ...others] = yield* DataMembers.find(cluster)
    const statusOf = (id: string) => cluster.operator.node(id).status
    const status = yield* statusOf(first)
    const responses = yield* Effect.forEach(others, (id) => Effect.option(Effect.timeout(statusOf(id), patience)), {
      concurrency: "unbounded"
    })
    const rest = responses.flatMap(Option.toArray)
    const target: Target = { ...cluster, nodes: [first, ...rest.map(({ id }) => id)], statuses: [status, ...rest] }
    return target
  },
  Effect.mapError((error) => new Failure({ code: 1, sentence: messageOf(error) }))
)

/** An error's text for use in another message, without the prefix that `nothingChanged` adds. */
export const messageOf = (error: { readonly message: string }): string =>
  error instanceof Failure ? (error.sentence ?? "").replace(nothingChanged("").sentence ?? "", "") : error.message
