/**
 * The engine by itself: Raft as a pure function, without Effect's runtime. Use it in a browser, in a model checker or
 * with your own driver.
 *
 * `Engine` is the entry point. Most programs need only `Input`, `Output`, `Message`, `State`, `Log`, `Membership` and
 * `Settings` besides, and `Describe`, `Explain`, `LastResort` and `Invariants` to look at a node. The other modules are
 * parts of the rules, for tests of the engine.
 *
 * @since 0.1.0
 */
export * as Next from "../deprecated/engine/Next.ts"
export * as Progress from "../deprecated/engine/Progress.ts"
export * as State from "../deprecated/engine/State.ts"
export * as Chance from "./data/Chance.ts"
export * as Durability from "./data/Durability.ts"
export * as Input from "./data/Input.ts"
export * as Log from "./data/Log.ts"
export * as LogPosition from "./data/LogPosition.ts"
export * as Membership from "./data/membership/MembershipChange.ts"
export * as Message from "./data/Message.ts"
export * as Output from "./data/Output.ts"
export * as Quorum from "./data/Quorum.ts"
export * as Settings from "./data/Settings.ts"
export * as Sizes from "./data/Sizes.ts"
export * as Describe from "./Describe.ts"
export * as Engine from "./Engine.ts"
export * as Explain from "./Explain.ts"
export * as Invariants from "./invariants/Invariants.ts"
export * as Journal from "./Journal.ts"
/** @deprecated `Engine.step` takes the fast path by itself. */
export * as Commit from "../deprecated/engine/Commit.ts"
export * as Step from "../deprecated/engine/Step.ts"
export * as Steady from "./FastPath.ts"
export * as LastResort from "./rules/membership/LastResort.ts"
