import * as Story from "../src/Story.ts"

/** The story after each step of a lesson. */
export const stepsOf = (script: string): ReadonlyArray<Story.Story> => {
  let story = Story.startLesson(script)
  const steps = [story]
  while (!Story.isOver(story)) {
    story = Story.advance(story)
    steps.push(story)
  }
  return steps
}
