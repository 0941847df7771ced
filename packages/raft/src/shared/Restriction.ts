/** Lets a state machine keep its node out of service, although its state is right and it keeps applying the log. */
import type { RepairControl } from "../StateMachine.ts"

/**
 * On `Probation`, the readiness probe waits. A `Suspended` node is blocked: it is
 * not ready, rejects commands and hands its leadership over.
 */
export type Restriction = { readonly _tag: "Probation" } | { readonly _tag: "Suspended"; readonly reason: string }

/** The control that a node passes to `Repair.attach`. */
export interface Control extends RepairControl {
  /** Replaces the node's restriction. Undefined lifts it. */
  readonly restrict: (restriction: Restriction | undefined) => void
}

export const isControl = (control: RepairControl | undefined): control is Control =>
  control !== undefined && "restrict" in control
