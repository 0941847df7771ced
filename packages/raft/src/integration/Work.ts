/** The rule for background work, for `RaftNode` and the queues of `@effect-raft/sql` and `@effect-raft/stores`. */
export { fiberContexts, inEmptyContext } from "../internal/work/asyncContext.ts"
export { leaseExpired, reportFailure, type WorkOptions } from "../internal/work/handler.ts"
export { current as currentIsolation, type Isolation } from "../internal/work/isolation.ts"
export { supervise } from "../internal/work/queueSupervisor.ts"
export {
  type Claim,
  make as makeTake,
  type Restore,
  type Settlement,
  type TakeOptions
} from "../internal/work/queueTake.ts"
export { collectInterval, exportGauges, type WorkSample } from "../internal/work/workGauges.ts"
export { isTestClock } from "../shared/Polling.ts"
