package dev.mosey.node.admission;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.admission.PlaceholderRules.TaskList;
import dev.mosey.node.home.Home;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.json.Json;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Turns a submission into a job specification, and puts its large parts into the blob store. */
public final class SpecBuilder {
  /** An internal parameter that clients cannot set. See {@link #withTaskList}. */
  private static final String TASK_LIST_PARAMETER = "lines";

  private final NodeName self;
  private final SubmitRules rules;
  private final NodeBlobs blobs;
  private final InstantSource clock;

  public SpecBuilder(NodeName self, SubmitRules rules, NodeBlobs blobs, InstantSource clock) {
    this.self = self;
    this.rules = rules;
    this.blobs = blobs;
    this.clock = clock;
  }

  /** Blocks. */
  JobSpec build(SubmitRequest submission, ApiRequest request, Tunes tunes) {
    SubmitRules currentRules = rules.withTunes(tunes);
    boolean isDryRun = request.flag("dry_run");
    CommandArguments.check(submission);
    // Invalid fields are rejected before anything is stored.

    currentRules.buildSpec(
        submission, /* env= */ null, /* entries= */ null, request.user(), clock.instant());

    checkFiles(submission.in());
    Blob env =
        isDryRun || submission.env() == null
            ? null
            : storeBlob(Json.bytes(validateEnvironment(submission.env())));
    Blob entries =
        isDryRun || submission.listed() < 0
            ? storedTaskList(request)
            : storeBlob(Json.bytes(taskList(submission)));
    TaskList list =
        request
            .text(TASK_LIST_PARAMETER)
            .map(reference -> TaskList.valueOf(reference.split(" ")[2].toUpperCase(Locale.ROOT)))
            .orElseGet(() -> TaskList.of(submission));
    if (submission.taskEnv() != null) {
      validateEnvironment(submission.taskEnv());
    }
    // A wrapper script can pass on only a single value.
    SubmitRequest finalSubmission =
        isDryRun || list == TaskList.VALUES ? submission : wrapLongCommand(submission);
    JobSpec spec =
        currentRules.buildSpec(finalSubmission, env, entries, request.user(), clock.instant());
    JobOptions options =
        spec.options().with(OptionKey.INPUTS, InputChecksum.of(submission, entries));
    return PlaceholderRules.apply(spec.toBuilder().options(options).build(), submission, list);
  }

  private static List<?> taskList(SubmitRequest submission) {
    if (submission.values() != null) {
      return submission.values().stream().map(PlaceholderRules::toEntry).toList();
    }
    return submission.commands() == null ? submission.entries() : submission.commands();
  }

  /** Replaces a long command with a wrapper script that is stored as a blob. */
  private SubmitRequest wrapLongCommand(SubmitRequest submission) {
    Optional<String> script = CommandArguments.wrapperScript(submission);
    if (script.isEmpty()) {
      return submission;
    }
    Blob scriptBlob = storeBlob(script.get().getBytes(StandardCharsets.UTF_8));
    ObjectNode json = Json.MAPPER.valueToTree(submission);
    json.set(
        "command", Json.MAPPER.valueToTree(CommandArguments.wrapperCommand(submission.command())));
    json.set("script", Json.MAPPER.valueToTree(scriptBlob));
    return Json.parse(Json.bytes(json), SubmitRequest.class);
  }

  /** Returns a copy of the request that references a task list already in the blob store. */
  public static ApiRequest withTaskList(ApiRequest request, Blob taskList, String listName) {
    return request.withParameter(
        TASK_LIST_PARAMETER, taskList.sha256() + " " + taskList.bytes() + " " + listName);
  }

  static @Nullable Blob storedTaskList(ApiRequest request) {
    return request
        .text(TASK_LIST_PARAMETER)
        .map(reference -> reference.split(" "))
        .map(fields -> new Blob(fields[0], Long.parseLong(fields[1])))
        .orElse(null);
  }

  /** Rejects input files that no host could unpack, because the job would stay pending forever. */
  private void checkFiles(@Nullable Blob in) {
    if (in == null || !blobs.has(in)) {
      return;
    }
    Path file = blobs.store().path(in.sha256());
    try (InputStream bytes = new BufferedInputStream(Files.newInputStream(file))) {
      DirectoryImage.check(bytes, blobs.directoryLimits());
    } catch (IOException e) {
      throw ApiException.refused(
          "cannot accept the job's input files: " + e.getMessage(),
          "the limits are files-max and bytes-max in mosd.processes.checkpoint");
    }
  }

  private static Map<String, String> validateEnvironment(Map<String, String> env) {
    env.forEach((name, value) -> {
      if (name.isEmpty()
          || name.indexOf('=') >= 0
          || name.indexOf('\0') >= 0
          || value == null
          || value.indexOf('\0') >= 0) {
        throw ApiException.refused("invalid name or value for environment variable '" + name + "'");
      }
    });
    return new TreeMap<>(env);
  }

  private Blob storeBlob(byte[] content) {
    try {
      return blobs.store().put(content);
    } catch (StoreException e) {
      if (e.kind() == StoreException.Kind.FULL) {
        throw ApiException.of(Home.diskFullRefusal(self));
      }
      throw e.kind() == StoreException.Kind.REFUSED
          ? ApiException.refused(e.getMessage(), e.hint())
          : e;
    }
  }
}
