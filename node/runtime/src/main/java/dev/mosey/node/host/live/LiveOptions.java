package dev.mosey.node.host.live;

import dev.mosey.node.host.workload.Leftovers;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.protocol.job.DirectoryOrigin;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Builds the options that tell {@code mosd-live} which files belong to a task and its node. */
@NullMarked
final class LiveOptions {
  private LiveOptions() {}

  static List<String> of(WorkloadRequest request, WorkloadServices services, Leftovers leftovers) {
    List<String> options = new ArrayList<>();
    DirectoryOrigin origin = request.spec().origin();
    if (origin != null
        && request.spec().staging() == null
        && origin.path().equals(request.spec().cwd())) {
      options.add("-s");
    }
    if (request.spec().options().startsPlain()) {
      options.addAll(List.of("-n", services.node().value()));
    }
    options.addAll(List.of("-l", request.visiblePath(leftovers.list()).toString()));
    if (request.spec().exports() != null) {
      request.spec().exports().directories().forEach(path -> options.addAll(List.of("-x", path)));
    }
    options.addAll(List.of("-x", request.visiblePath(request.directory()).toString()));
    if (request.snapshot() != null) {
      // The task's mount table names the new tmpfs that hides this directory.
      options.addAll(List.of("-x", request.visiblePath(request.snapshot().store()).toString()));
    }
    String keys = request.environment().get(JobSoftware.HOST_KEYS_VARIABLE);
    if (keys != null) {
      // A restored job has its first host's environment, so the tools read this in /proc/1/cmdline.
      options.addAll(List.of("-x", request.visiblePath(Path.of(keys)).toString()));
    }
    for (Path directory : nodeDirectories(request, services)) {
      options.addAll(List.of("-o", directory.toString()));
    }
    if (request.files() != null) {
      options.addAll(List.of("-m", request.files().mount().anyExport()));
    }
    return options;
  }

  /** The node's data change all the time, and so does the home directory of a desktop's owner. */
  private static List<Path> nodeDirectories(WorkloadRequest request, WorkloadServices services) {
    Path data = services.files().commonDirectory().toAbsolutePath().normalize();
    // mosixd keeps its nodes' logs next to their data directories.
    Path parent = data.getParent();
    if (parent != null && parent.endsWith("mosey")) {
      data = parent;
    }
    Path home = Path.of(System.getProperty("user.home"));
    boolean isJobsHome = home.toString().equals(request.environment().get("HOME"));
    return isJobsHome ? List.of(data) : List.of(data, home);
  }
}
