/** Tells of what user code has thrown. That can be anything, also an object that throws when it is read. */

/** Returns the message of something thrown. */
export const messageOf = (defect: unknown): string => {
  try {
    return defect instanceof Error ? defect.message : String(defect)
  } catch {
    return "an error that cannot be printed"
  }
}

/** Returns the message of something thrown, in one line. */
export const lineOf = (defect: unknown): string => messageOf(defect).split("\n").map((line) => line.trim()).join(" ")
