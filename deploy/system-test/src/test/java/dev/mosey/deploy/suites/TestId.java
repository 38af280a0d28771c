package dev.mosey.deploy.suites;

/** A case of a test file. The empty case stands for the file's exit status. */
record TestId(String file, String testCase) {
  @Override
  public String toString() {
    return testCase.isEmpty() ? file : file + ":" + testCase;
  }
}
