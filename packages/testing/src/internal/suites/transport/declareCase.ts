/** The type of the function that declares a `TransportTest` case. */
import type { TransportError } from "effect-raft/Transport"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Stage } from "../../../Stage.ts"
import type { Feature, Rule } from "./rules.ts"

/** A case that needs a missing feature calls `lacks` and returns. */
type Case = (stage: Stage, lacks: (feature: Feature) => void) => Effect.Effect<void, TransportError, Scope.Scope>

/** Declares a test with its own network. */
export type Declare = (rule: Rule, title: string, body: Case) => void
