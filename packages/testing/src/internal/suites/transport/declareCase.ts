/** The type of the function that declares a `TransportTest` case. */
import type { TransportError } from "effect-raft/Transport"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Stage } from "../../../Stage.ts"
import type { Skip } from "../skippableTest.ts"

type Case = (stage: Stage, skip: Skip) => Effect.Effect<void, TransportError, Scope.Scope>

/** Declares a test with its own network. */
export type Declare = (title: string, body: Case) => void
