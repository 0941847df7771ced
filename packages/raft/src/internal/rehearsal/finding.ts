/** What the comparisons of a rehearsal find. A finding states a fact, and `report` turns it into text and advice. */
import type * as Data from "effect/Data"
import type { RowCount, StepCount } from "./data/dataChanges.ts"

type Empty = Record<never, never>

/** A handler of the deployed release. */
export interface Handler {
  readonly service: string
  /** As in `app/Shop.Order@2` or `app/Shop.onDue`. */
  readonly name: string
  /** Undefined for `onDue`. */
  readonly tag: string | undefined
  readonly version: number
}

/** A defect of the stored rows, which the deployed release may have too. */
export type RowFlaw = Data.TaggedEnum<{
  IndexThrows: { readonly service: string; readonly index: string; readonly path: string }
  Duplicates: { readonly service: string; readonly index: string; readonly path: string }
  InvalidRows: { readonly service: string; readonly path: string; readonly hasRows: boolean }
}>

/** A reason not to deploy. */
export type Flaw =
  | RowFlaw
  | { readonly service: string }
    & Data.TaggedEnum<{
      ServiceRemoved: Empty
      NodeStops: Empty
      EntryChanged: { readonly entry: number }
      /** `around` is the field that contains the whole tree or the pairs. It is empty for the whole state. */
      PartialStep: { readonly step: string; readonly around: string }
      /** The new release cannot read a state that the deployed release has built. */
      Unreadable: Empty
      /** The new release cannot read the stored snapshot. */
      Unrestored: Empty
      /** `step` is undefined if several steps may be the cause. */
      KeysCollide: { readonly step: string | undefined }
      StartDiffers: Empty
      /** `storesUndefined` says that the two states differ only in whether a key without a value is present. */
      StepDisagrees: { readonly step: string; readonly storesUndefined: boolean }
      /** `isPrevious` says that the new release has a later version, and keeps this one for the rollout. */
      PayloadRejected: { readonly handler: Handler; readonly isPrevious: boolean }
      Edited: { readonly handler: Handler; readonly isPrevious: boolean }
      /** The new state schema rejects what a handler of the deployed release stores. */
      CheckTightened: { readonly handler: Handler }
      /** The same, if the cause has been removed since: the handler has a later version, or has kept an invalid row. */
      CheckTooEarly: { readonly handler: Handler }
      /** The new release declares a version that is in the log, although the deployed `handler` is older. */
      VersionReused: { readonly handler: Handler; readonly version: number }
      HashDiffers: Empty
      NewVersionThrows: { readonly handler: string }
    }>

/** Something that the rehearsal could not check. */
export type Omission = Data.TaggedEnum<{
  OtherPart: Empty
  HasParts: Empty
  UnknownCommand: { readonly name: string }
  UnknownDeadline: Empty
  /** The log has a version of a command that is newer than the deployed `handler`. */
  LaterVersion: { readonly handler: Handler; readonly version: number }
  OutOfStep: { readonly service: string }
  /** `replacedBy` is the new release's version, if that replaces the deployed one without keeping it. */
  HandlerDropped: { readonly handler: Handler; readonly replacedBy: number | undefined }
  PayloadSkipped: { readonly handler: string }
  ThrowsAfterGap: { readonly handler: string }
  StepsUncompared: { readonly service: string }
  SharedName: { readonly service: string; readonly entry: number; readonly earlier: number; readonly name: string }
  AlsoDeployed: { readonly flaw: RowFlaw }
  Uncalled: { readonly handler: string }
}>

/** A call that has run on both releases. */
export interface Compared {
  readonly _tag: "Compared"
  readonly handler: string
}

/** The migration steps that the deploy adds to a service, and that may change or discard values. */
export interface NewSteps {
  readonly _tag: "NewSteps"
  readonly service: string
  readonly steps: ReadonlyArray<string>
}

/** What the new steps of a service have done to its last state. */
export interface Migrated {
  readonly _tag: "Migrated"
  readonly service: string
  readonly rows: ReadonlyArray<RowCount>
  readonly steps: ReadonlyArray<StepCount>
}

export type Fact = Flaw | Omission | Compared | Migrated | NewSteps

export type Finding<F = Fact> = F & {
  /** The number of calls or rows. Default: 1. */
  readonly count?: number
  /** Runs only for the first finding of a fact, and before the next entry is applied. */
  readonly example?: () => string
}

export type Findings = ReadonlyArray<Finding>
