package dev.mosey.policy.script;

/** The directories in which a job's commands are looked up, at submission and on the host. */
public final class SearchPath {
  /** Used when the job's environment has no PATH. */
  public static final String DEFAULT =
      "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  private SearchPath() {}
}
