package dev.mosey.node.host.step;

import dev.mosey.policy.script.JobScan;
import dev.mosey.protocol.job.OptionKey.MpiChoices;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Recognizes the MPI settings with which a host's defaults would conflict. */
@NullMarked
public final class MpiSettings {
  private MpiSettings() {}

  /**
   * Returns null after an incomplete scan. Here-documents count, because they may hold the
   * settings.
   */
  public static @Nullable MpiChoices chosenIn(JobScan scan) {
    return scan.isComplete() ? chosenIn(scan.words() + " " + scan.hereDocuments()) : null;
  }

  /** Searches any text. */
  public static MpiChoices chosenIn(String text) {
    if (JobNetwork.choosesInterfaces(text)) {
      return MpiBinding.isChosenIn(text) ? MpiChoices.BOTH : MpiChoices.INTERFACES;
    }
    return MpiBinding.isChosenIn(text) ? MpiChoices.BINDING : MpiChoices.NONE;
  }
}
