/** The dependencies shared by all components of a node. */
import type { Term } from "../../engine/data/LogPosition.ts"
import type { Options as Config } from "../../RaftConfig.ts"
import type { Alarms } from "../alarms/alarms.ts"
import type { OperatorStore } from "../alarms/operatorStore.ts"
import type { EngineClock } from "../clocks/engineClock.ts"
import type { HostedMachine } from "../commands/services/hostedMachine.ts"
import type { EngineState } from "../driver/engineState.ts"
import type { Inbox } from "../driver/inbox.ts"
import type { LogCache } from "../driver/logCache.ts"
import type { Counters } from "../observability/metrics/counters.ts"
import type { NodeSpans } from "../observability/tracing/nodeSpans.ts"

export interface NodeContext {
  readonly hosted: HostedMachine
  readonly spans: NodeSpans
  readonly activity: Counters
  /** Whether this node forwards commands to the leader. */
  readonly forwards: boolean
  readonly config: Config
  readonly clock: EngineClock
  readonly current: EngineState
  readonly inbox: Inbox
  readonly tail: LogCache
  readonly alarms: Alarms
  readonly record: OperatorStore
  /** The term that the storage held at startup. */
  readonly termAtStart: Term
  /** The node's `version` attribute. */
  readonly version: string | undefined
}
