package dev.mosey.deploy;

/** Compares runs of random-mappings.c. The scripts work in the directory with the program. */
final class RandomMappings {
  private static final int SEEDS = Integer.getInteger("mosey.mappings.seeds", 20);

  /** Starts a process for each seed, and ends once all of them wait for the file "go". */
  static final String START =
      """
      for seed in $(seq %d); do ./program $seed >out.$seed & done
      for seed in $(seq %1$d); do until [ -e ready.$seed ]; do sleep 0.05; done; done
      """
          .formatted(SEEDS);

  /**
   * Prints the lines that differ from an undisturbed run, and the number of compared lines. mremap
   * may accept more than before.
   */
  static final String COMPARE =
      """
      for seed in $(seq %d); do
        ./program $seed | diff - out.$seed | grep '^[<>]' | grep -v '^> joined' | sed "s/^/$seed /"
      done
      echo $(cat out.* | grep -c '^uniform') compared
      """
          .formatted(SEEDS);

  static final String NO_DIFFERENCES = 48 * SEEDS + " compared\n";

  private RandomMappings() {}
}
