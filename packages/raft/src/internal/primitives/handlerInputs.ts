/**
 * Everything that a running handler reads without receiving it as an argument.
 *
 * A handler may call another copy of the package than the one that runs it, so all copies share one record.
 */
import * as PackageCopies from "../../shared/PackageCopies.ts"

export interface Inputs {
  /** Gives the current date to the built-ins, from the process's `Date.now`. Undefined outside a handler. */
  readonly readDate: ((processNow: () => number) => number) | undefined
  /** Whether `new Date(null)` is an invalid date, as it is for the entries of feature level 5. */
  readonly invalidatesNull: boolean
  /** Whether the log has enabled the rules of feature level 6. */
  readonly hasLevel6: boolean
  /** New items of an outbox and new leases get IDs above this; see `capabilities/idFloor.ts`. */
  readonly idFloor: number
  /** If false, constructors parse and copy whole maps; see `normalize/sharedRows.ts`. */
  readonly sharesRows: boolean
  /** The `now` of the handler, if that is a cluster time and its service has an outbox; see `seal/itemTimes.ts`. */
  readonly clusterTime: number | undefined
  /** Moves the next results of `Math.random` to one end of its range. Only a run whose result is discarded has it. */
  readonly bias: { readonly isHigh: boolean; drawn: number } | undefined
}

/** Only `using` changes it. */
export const running = PackageCopies.stateOf<Inputs>(globalThis, "handlerInputs", () => ({
  readDate: undefined,
  invalidatesNull: false,
  hasLevel6: false,
  idFloor: 0,
  sharesRows: true,
  clusterTime: undefined,
  bias: undefined
}))

/** Runs synchronous work with other inputs. `EntryClock` switches all inputs of an entry in one call. */
export const using = <A>(inputs: Partial<Inputs>, work: () => A): A => {
  const outer = { ...running }
  Object.assign(running, inputs)
  try {
    return work()
  } finally {
    Object.assign(running, outer)
  }
}
