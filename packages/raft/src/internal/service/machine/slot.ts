/** The place of one typed service in a node's state machine. A command reads and replaces only its own slot's state. */
import type { HostedService } from "../definition/hostedService.ts"
import { DueHandlers, type Options as DueOptions } from "./dueHandlers.ts"
import { MutationCheck } from "./mutationCheck.ts"

export interface ServiceState {
  readonly service: HostedService
  readonly state: unknown
  /** Whether every member derives this state from the initial state, so that it still counts as initial. */
  readonly isDerived: boolean
}

/** Whether a service has its initial state, which snapshots may omit. */
export const isInitial = ({ isDerived, service, state }: ServiceState): boolean =>
  isDerived || Object.is(state, service.initial)

export class Slot implements ServiceState {
  readonly id: string
  readonly service: HostedService
  readonly timed: DueHandlers
  readonly mutationCheck: MutationCheck
  state: unknown
  isDerived = false
  /** Increases with every state change. */
  revision = 0

  constructor(service: HostedService, calendar: DueOptions["calendar"], log: DueOptions["log"]) {
    const { described: { codecs: { rules }, id }, time } = service
    this.id = id
    this.service = service
    this.timed = new DueHandlers({ ...service, id, rules, calendar: time === "date" ? calendar : undefined, log })
    this.mutationCheck = new MutationCheck(service.snapshots.encode)
    this.state = service.initial
  }

  set(state: unknown): void {
    if (Object.is(state, this.state)) return
    this.state = state
    this.isDerived = false
    this.revision++
  }

  /** Returns a copy that later commands leave unchanged. */
  capture(): ServiceState {
    return { service: this.service, state: this.state, isDerived: this.isDerived }
  }

  /** Like `set`, but updates `isDerived` even if the state is the same. */
  load(state: unknown, isDerived: boolean): void {
    this.set(state)
    this.isDerived = isDerived
  }
}
