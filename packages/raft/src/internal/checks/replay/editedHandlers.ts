/**
 * Tracks the handlers whose source has changed without a new `version`, until a hash shows whether they compute the
 * same states. A changed source alone proves nothing: a bundler changes it too.
 */
import * as Record from "effect/Record"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { crc32 } from "../../../shared/Checksum.ts"
import * as Text from "../../../shared/Text.ts"
import type { ReplayTrace } from "../../machine/replayTrace.ts"
import type { ReplayRecord } from "./replayRecord.ts"

const checksumOf = (text: string): number => crc32(Text.encode(text))

export class EditedHandlers {
  private readonly trace: ReplayTrace
  private readonly record: ReplayRecord
  private readonly checksums: Readonly<Record<string, number>>
  /** A checksum of all handlers. */
  readonly code: number

  /** `version` is the node's attribute. It stands for the constants and functions that the handlers use. */
  constructor(trace: ReplayTrace, record: ReplayRecord, version = "") {
    this.trace = trace
    this.record = record
    this.checksums = Record.map(Object.fromEntries(trace.sources), (source) => checksumOf(`${version} ${source}`))
    this.code = checksumOf(Object.entries(this.checksums).map(String).sort().join())
    for (const [name, checksum] of Object.entries(this.checksums)) {
      if ((record.value.handlers[name] ?? checksum) !== checksum) trace.edited.add(name)
    }
    this.store()
  }

  /** The edited handlers that have run, but have not matched a hash since. */
  get unverified(): ReadonlyArray<string> {
    return [...this.trace.unverified.keys()]
  }

  /** The first entry that one of them has applied; infinity if there is none. */
  get since(): Index {
    return Math.min(...this.trace.unverified.values())
  }

  /** Whether an edited handler may have changed this service's state. Calls of `onDue` are not traced. */
  affects(id: string): boolean {
    return this.trace.edited.has(`${id}.onDue`) || this.hasRunIn(id)
  }

  /** Whether one of the unverified handlers belongs to this service. */
  hasRunIn(id: string): boolean {
    return this.unverified.some((name) => name.startsWith(`${id}.`))
  }

  /** Treats the handlers of these services as edited, because their replay differs although their source does not. */
  suspect(services: ReadonlyArray<string>): void {
    for (const name of Object.keys(this.checksums)) {
      if (services.some((id) => name.startsWith(`${id}.`))) this.trace.edited.add(name)
    }
  }

  /** Trusts the handlers that ran up to `index`, where the hashes of these services have matched. */
  verify(index: Index, services: ReadonlyArray<string>): void {
    const verified = [...this.trace.unverified]
      .filter(([name, at]) => at <= index && services.some((id) => name.startsWith(`${id}.`)))
    this.trust(verified.map(([name]) => name))
  }

  /** Like `verify`, but the handlers stay edited, so they are unverified again if they run afterwards. */
  forgetRuns(services: ReadonlyArray<string>): void {
    for (const name of this.unverified) {
      if (services.some((id) => name.startsWith(`${id}.`))) this.trace.unverified.delete(name)
    }
  }

  trust(names: ReadonlyArray<string> = [...this.trace.edited]): void {
    for (const name of names) {
      this.trace.edited.delete(name)
      this.trace.unverified.delete(name)
    }
    if (names.length > 0) this.store()
  }

  /** An edited handler keeps its previous checksum, so that a restart does not end its check, but a rollback does. */
  store(): void {
    const { record, trace: { edited } } = this
    const { handlers } = record.value
    record.update({
      handlers: Record.map(this.checksums, (sum, name) => edited.has(name) ? handlers[name] ?? sum : sum)
    })
  }
}
