/**
 * Preloaded into a process to simulate wall clock changes. Each SIGUSR2 steps the wall clock by an hour: forward, back,
 * back, forward. The monotonic clock is unaffected.
 */
import { writeSync } from "node:fs"

const hour = 3_600_000
const offsets = [hour, 0, -hour, 0] as const

const now = Date.now
let steps = 0
let offset = 0

Date.now = () => now() + offset

process.on("SIGUSR2", () => {
  offset = offsets[steps % offsets.length] ?? 0
  steps++
  writeSync(2, `clock step ${steps}: the offset is ${offset} ms\n`)
})
