/**
 * Detects that the disk does not answer.
 *
 * If the process itself was held up, by a long command or by another process, the write may be done, and the event loop
 * has not reported it yet. So a write that seems to take too long is only suspected at first, and gets some more time.
 */
import type { LogWriter } from "../logWriter.ts"

/** The extra time for a suspected write, as a part of `maxDiskStall`. */
const extraTime = 0.1

export class DiskStall {
  private readonly writer: Pick<LogWriter, "busySince">
  private readonly maxDiskStall: number
  /** When the suspected write began, and when the suspicion becomes certain. */
  private suspected: number | undefined
  private sureAt = Number.POSITIVE_INFINITY

  constructor(writer: Pick<LogWriter, "busySince">, maxDiskStall: number) {
    this.writer = writer
    this.maxDiskStall = maxDiskStall
  }

  /** When to call `isSure` again. */
  get deadline(): number {
    const since = this.writer.busySince()
    if (since === undefined) return Number.POSITIVE_INFINITY
    return since === this.suspected ? this.sureAt : since + this.maxDiskStall
  }

  /** Whether the write under way has exceeded `maxDiskStall`, and after that the extra time as well. */
  isSure(now: number): boolean {
    const since = this.writer.busySince()
    if (since === undefined || now < since + this.maxDiskStall) return false
    if (since !== this.suspected) {
      this.suspected = since
      this.sureAt = now + extraTime * this.maxDiskStall
    }
    return now >= this.sureAt
  }
}
