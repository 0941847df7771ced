/** What the typed services report about their deadlines, for the leader's ticks, the alarm and the gauge. */

export interface DeadlineProblem {
  /** `DueFails` and `OnDueFails` are certain. `NoProgress` is inferred from the state; see `backlogProgress.ts`. */
  readonly kind: "DueFails" | "OnDueFails" | "NoProgress"
  /** What the function did, such as "onDue threw: no such seller". */
  readonly description: string
}

/** The deadlines of one service. Reading them runs no code of the application. */
export interface ServiceDeadlines {
  readonly id: string
  /** Why the service's earliest deadline does not pass. Undefined if it is in the future, or a backlog is shrinking. */
  readonly problemAt: (now: number) => DeadlineProblem | undefined
  /** How many calls of `onDue` have failed or made no progress. */
  readonly futileCalls: number
  /** By how many milliseconds the cluster time `now` is past the earliest deadline, or 0. */
  readonly overdueAt: (now: number) => number
  /** The cluster time of the earliest deadline, or `Infinity` if the last call of `onDue` for it was futile. */
  readonly nextUsefulCall: number
  /** Called when a problem occurs. */
  onProblem: (() => void) | undefined
}
