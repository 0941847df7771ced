/** What a replay with the seal on finds. `report/afterFinalize.ts` turns it into text and advice. */
import type * as Data from "effect/Data"
import type { Mistake } from "../../service/seal/mistakes.ts"
import type { Finding } from "../finding.ts"

export type Fact =
  & { readonly service: string }
  & Data.TaggedEnum<{
    /** See `invalidChanges.ts` for `InvalidRows`. */
    Fails: { readonly handler: string; readonly cause: Mistake | "InvalidRows" }
    /** A handler has changed the state in place, and has got no error for the frozen state. */
    WriteDropped: Record<never, never>
    StoredRows: { readonly path: string }
    StoredDate: Record<never, never>
    /** An earlier version of a handler is not deterministic. It no longer runs, except in a replay. */
    RandomBefore: { readonly handler: string }
    /** A call has stored an invalid state, but has started from a state that the cluster may never have had. */
    MaybeInvalid: { readonly handler: string }
    PartlyTried: Record<never, never>
    PayloadSkipped: { readonly handler: string }
  }>

export type Findings = ReadonlyArray<Finding<Fact>>
