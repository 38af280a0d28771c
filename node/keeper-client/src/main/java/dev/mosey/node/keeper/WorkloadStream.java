package dev.mosey.node.keeper;

/** The byte streams between a workload and its daemon. */
public enum WorkloadStream {
  /** Standard input, if it is a pipe or a terminal. */
  STDIN(0),
  /** Standard output. */
  STDOUT(1),
  /** Standard error. */
  STDERR(2),
  /**
   * Both directions of the control channel. The workload reads descriptor 3 and writes descriptor
   * 4.
   */
  CONTROL(3);

  private final int code;

  WorkloadStream(int code) {
    this.code = code;
  }

  /** Returns the number that identifies this stream in frames. */
  int code() {
    return code;
  }

  /** Returns the stream for a number read from a frame. */
  static WorkloadStream of(int code) {
    for (WorkloadStream stream : values()) {
      if (stream.code == code) {
        return stream;
      }
    }
    throw new IllegalArgumentException("unknown stream number " + code);
  }
}
