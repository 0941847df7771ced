/** How the cases of `TransportTest` are declared. */
import type { TransportError } from "effect-raft/Transport"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Stage } from "../../../Stage.ts"

type Case = (stage: Stage) => Effect.Effect<void, TransportError, Scope.Scope>

/** Declares a test with a network of its own. */
export type Declare = (sentence: string, body: Case) => void
