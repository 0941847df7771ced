/**
 * The contract between a node and its fields of leases. The schema of such a field carries the code that runs them, so
 * an application without leases does not load it.
 */
import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { State } from "../../../engine/data/State.ts"
import type { Notes } from "../../../Transport.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"
import type { ReadRequest } from "../../driver/requests/reads.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"

export interface LeaseNode {
  readonly cluster: string
  readonly state: () => State
  readonly feed: ChangeNotifier
  readonly read: (
    query: unknown,
    options: { readonly consistency: "linearizable" | "stale" }
  ) => Effect.Effect<unknown, RequestError>
  readonly isCutOff: () => boolean
  /** The channel on which members pass renewals to the leader. */
  readonly notes: Notes
  readonly maxNoteBytes: number
  readonly alarms: Pick<Alarms, "has" | "raise" | "resolve">
}

/** A field of leases of one of the node's services. */
export interface HostedLeases {
  readonly service: string
  readonly field: string
  /** `SERVICE.FIELD`. */
  readonly name: string
  /** The name of the renewal in a `QueryRequest`. */
  readonly query: string
  /** Sends the field's command through the service's local client. */
  readonly expire: (payload: object) => Effect.Effect<unknown, unknown>
}

/** Answers a renewal. A caller that gives up clears `request.answer`. */
export type Renew = (request: ReadRequest, payload: unknown) => void

/** Runs all fields of leases of a node until the scope closes. Returns their renewals, by `HostedLeases.query`. */
export type HostAll = (
  node: LeaseNode,
  fields: ReadonlyArray<HostedLeases>
) => Effect.Effect<ReadonlyMap<string, Renew>, never, Scope>
