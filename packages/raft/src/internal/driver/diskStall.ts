/**
 * Disk stall detection.
 *
 * A write can look overdue only because the event loop was blocked, for example by a slow command. An overdue write
 * therefore gets a grace period before it counts as a stall.
 */
import type { LogWriter } from "./logWriter.ts"

/** The grace period for a suspected write, as a fraction of `maxDiskStall`. */
const graceFraction = 0.1

export class DiskStall {
  private readonly writer: Pick<LogWriter, "busySince">
  private readonly maxDiskStall: number
  /** When the suspected write started, and when its grace period ends. */
  private suspected: number | undefined
  private graceEndsAt = Number.POSITIVE_INFINITY

  constructor(writer: Pick<LogWriter, "busySince">, maxDiskStall: number) {
    this.writer = writer
    this.maxDiskStall = maxDiskStall
  }

  /** When to call `isStalled` again. */
  get deadline(): number {
    const since = this.writer.busySince()
    if (since === undefined) return Number.POSITIVE_INFINITY
    return since === this.suspected ? this.graceEndsAt : since + this.maxDiskStall
  }

  /** Whether the write in flight has exceeded both `maxDiskStall` and the grace period. */
  isStalled(now: number): boolean {
    const since = this.writer.busySince()
    if (since === undefined || now < since + this.maxDiskStall) return false
    if (since !== this.suspected) {
      this.suspected = since
      this.graceEndsAt = now + graceFraction * this.maxDiskStall
    }
    return now >= this.graceEndsAt
  }
}
