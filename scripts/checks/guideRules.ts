/** Keeps the outline of each guide page shallow. A topic that needs a fourth heading level needs its own page. */
import type { Sources, Violation } from "./sources.ts"

const deepHeadings = (file: string, text: string): ReadonlyArray<Violation> =>
  text
    .replaceAll(/^ *```.*?^ *```$/gms, (code) => code.replaceAll(/[^\n]/g, ""))
    .split("\n")
    .flatMap((line, index) =>
      /^#{4,} /.test(line) ? [{ file, line: index + 1, message: "a guide page has at most three heading levels" }] : []
    )

export const guideViolations = (sources: Sources): ReadonlyArray<Violation> =>
  [...sources].flatMap(([file, text]) => /^docs\/guide\/.+\.md$/.test(file) ? deepHeadings(file, text) : [])
