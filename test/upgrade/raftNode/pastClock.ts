/** Archived data is written in the past, so that its delays and occurrences are due on any machine that resumes it. */

export const moveClockToPast = (): void => {
  const now = Date.now
  const offset = now() - Date.UTC(2025, 0, 1)
  Date.now = () => now() - offset
}
