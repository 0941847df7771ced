/**
 * Moves deployed services from cluster time to dates. A service with `toDates` keeps its cluster time beside the
 * members that lack the option. Every member then converts the state at the entry that replaces `ID+cluster` with
 * `ID+date`.
 */
import * as Text from "../../../shared/Text.ts"
import { type Calendar, maxClusterTime } from "../../primitives/calendar.ts"
import { lineOf } from "../../primitives/defects.ts"
import { kindIn } from "../../primitives/timeCapabilities.ts"
import { ruleFor } from "../determinism/stateRule.ts"
import type { HostedService } from "../hostedService.ts"
import { findingsFor } from "../legacy/capabilities.ts"
import { isExhaustion } from "../resourceErrors.ts"

/** Reads and replaces the state of one service within the state of a node. */
export interface StateAccess {
  readonly get: (state: unknown, service: HostedService) => unknown
  readonly set: (state: unknown, service: HostedService, value: unknown) => unknown
}

/** Compares the encodings, because a restored state is a copy. Stops at the first chunk that differs. */
const hasData = ({ initial, snapshots }: HostedService, state: unknown): boolean => {
  if (Object.is(state, initial)) return false
  const expected = Array.from(snapshots.encode(initial, "tolerant"), (chunk) => Text.decode(chunk)).join("")
  let found = ""
  for (const chunk of snapshots.encode(state, "tolerant")) {
    found += Text.decode(chunk)
    if (!expected.startsWith(found)) return true
  }
  return found !== expected
}

export class DateConversion {
  readonly #dated: ReadonlyArray<HostedService>
  readonly #access: StateAccess
  readonly #calendar: Calendar
  /** Why a conversion has failed. The node must stop, because every stored deadline would lie in 1970. */
  failure: string | undefined

  constructor(services: ReadonlyArray<HostedService>, access: StateAccess, calendar: Calendar) {
    this.#dated = services.filter(({ time }) => time === "date")
    this.#access = access
    this.#calendar = calendar
  }

  /** Must be called with the capabilities of a state that replaces the node's state. */
  restoring(agreed: ReadonlyArray<string>): void {
    const ids = this.#dated.map(({ described }) => described.id)
    this.#calendar.unconverted = new Set(ids.filter((id) => kindIn(agreed, id) === "cluster"))
    this.failure = undefined
  }

  /** Returns the node's state after an entry that logs these capabilities. */
  agree(state: unknown, agreed: ReadonlyArray<string>): unknown {
    const { unconverted } = this.#calendar
    this.restoring(agreed)
    return this.#dated.filter(({ described: { id } }) => unconverted.has(id) && kindIn(agreed, id) === "date")
      .reduce((all, service) => this.#convert(all, service, agreed), state)
  }

  #convert(state: unknown, service: HostedService, agreed: ReadonlyArray<string>): unknown {
    const { described: { codecs, id }, toDates } = service
    const before = this.#access.get(state, service)
    if (toDates === undefined || !hasData(service, before)) return state
    const offset = this.#calendar.source.logged?.offset ?? 0
    try {
      // A service that was deployed without `time: "date"` by mistake has stored its callers' dates.
      const after = toDates(before, (time) => time < maxClusterTime ? time + offset : time)
      return this.#access.set(state, service, codecs.rules[ruleFor(agreed)](before, after, findingsFor(agreed)))
    } catch (defect) {
      if (isExhaustion(defect)) throw defect
      this.failure = `the toDates function of ${id} failed: ${lineOf(defect)}. Deploy a version that corrects it`
      return state
    }
  }

  /** Returns an error message if a date service has data. Applies only to a state from below feature level 3. */
  findEarlyData(state: unknown): string | undefined {
    const id = this.#dated.find((service) => hasData(service, this.#access.get(state, service)))?.described.id
    return id && `${id} has data from below feature level 3, so time: "date" could misread its stored times. ` +
        "Deploy without that option, run `effect-raft finalize`, and then add it together with `toDates`"
  }
}
