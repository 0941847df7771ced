/** What `toLayer` passes to the node that hosts a service. */
import type { Entry } from "../../state/migration/step.ts"
import type { StateCodec } from "../format/stateMigrations.ts"
import type { Described } from "./registry.ts"

/** See `Replicated.LayerOptions`. */
export interface TimeEdits {
  readonly dueVersion?: number | undefined
  readonly previousDue?: Pick<HostedService, "due" | "onDue"> | undefined
  readonly toDates?: ((state: unknown, toDate: (clusterTime: number) => number) => unknown) | undefined
}

/** A service as hosted by a node. */
export interface HostedService extends TimeEdits {
  readonly described: Described
  readonly initial: unknown
  readonly handlers: object
  readonly snapshots: StateCodec
  readonly migrations?: ReadonlyArray<Entry> | undefined
  /** See `Replicated.LayerOptions`. */
  readonly time?: "cluster" | "date" | undefined
  readonly due: ((state: unknown) => number) | undefined
  readonly onDue: ((state: unknown, now: number) => unknown) | undefined
  /** Whether the node hosts the service although the application does not list it. */
  readonly isUnlisted?: true
  /** Whether an unlisted service also waits until the cluster is finalized, and yields to a retirement of its ID. */
  readonly isDefault?: true
}
