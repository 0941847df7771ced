/** Formats values thrown by user code, which can be anything, including objects whose getters throw. */

export const messageOf = (defect: unknown): string => {
  try {
    return defect instanceof Error ? defect.message : String(defect)
  } catch {
    return "an error that cannot be printed"
  }
}

/** Returns the message of a thrown value, as a single line. */
export const lineOf = (defect: unknown): string => messageOf(defect).split("\n").map((line) => line.trim()).join(" ")
