<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-deploy</artifactId>
  <name>Mosey distribution</name>
  <description>The distribution, its launchers and its manual pages.</description>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-runtime</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-tools</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-sim</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-examples</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>

  <properties>
    <distribution>${project.build.directory}/mosey</distribution>
  </properties>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-assembly-plugin</artifactId>
        <executions>
          <execution>
            <id>jars</id>
            <phase>package</phase>
            <goals><goal>single</goal></goals>
            <configuration>
              <finalName>mosey</finalName>
              <appendAssemblyId>false</appendAssemblyId>
              <attach>false</attach>
              <descriptors><descriptor>src/assembly/distribution.xml</descriptor></descriptors>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <!-- Runs before the assembly, which only adds files: a stale jar would stay on the class path. -->
            <id>nothing-stale</id>
            <phase>prepare-package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <delete dir="${distribution}"/>
              </target>
            </configuration>
          </execution>
          <execution>
            <!-- Runs after the assembly, for the steps that the assembly plugin cannot do. -->
            <id>rest</id>
            <phase>package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <!-- RocksDB's jar has native libraries for 15 platforms. Mosey ships two, unpacked, to speed up startup. -->
                <jar destfile="${distribution}/lib/node/rocksdbjni.jar" filesetmanifest="skip">
                  <zipfileset src="${org.rocksdb:rocksdbjni:jar}">
                    <exclude name="META-INF/**"/>
                    <exclude name="*.dll"/>
                    <exclude name="*.jnilib"/>
                    <exclude name="*.so"/>
                  </zipfileset>
                </jar>
                <unzip src="${org.rocksdb:rocksdbjni:jar}" dest="${distribution}/lib/node/native">
                  <patternset>
                    <include name="librocksdbjni-linux64.so"/>
                    <include name="librocksdbjni-linux-aarch64.so"/>
                  </patternset>
                </unzip>
                <!-- Unpacks the cryptography library too. Its signatures are removed, because the AOT cache skips signed jars. -->
                <unzip dest="${project.build.directory}/accp">
                  <fileset dir="${distribution}/lib/node" includes="AmazonCorrettoCryptoProvider-*.jar"/>
                </unzip>
                <delete><fileset dir="${distribution}/lib/node" includes="AmazonCorrettoCryptoProvider-*.jar"/></delete>
                <jar destfile="${distribution}/lib/node/AmazonCorrettoCryptoProvider.jar" basedir="${project.build.directory}/accp" excludes="META-INF/MANIFEST.MF,META-INF/*.SF,META-INF/*.RSA,**/*.so"/>
                <copy todir="${distribution}/lib/node/native" flatten="true">
                  <fileset dir="${project.build.directory}/accp" includes="**/*.so"/>
                </copy>
                <copy file="${dev.mosey:mosey-examples:jar}" tofile="${distribution}/share/examples/mosey-examples.jar"/>
                <copy todir="${distribution}/lib/node/native">
                  <fileset dir="${maven.multiModuleProjectDirectory}/node/keeper-client/target/native">
                    <include name="mosd-*"/>
                  </fileset>
                </copy>
                <copy todir="${distribution}/bin" failonerror="false">
                  <fileset dir="${maven.multiModuleProjectDirectory}/tools/target/native" erroronmissingdir="false">
                    <include name="mosey-front"/>
                  </fileset>
                </copy>
                <copy todir="${distribution}/share/systemd">
                  <fileset dir="systemd"/>
                </copy>
                <copy todir="${distribution}/share/integrations">
                  <fileset dir="integrations"/>
                </copy>
                <exec executable="sh" failonerror="true">
                  <arg value="${project.basedir}/src/build/finish-distribution"/>
                  <arg value="${project.basedir}/src/dist/bin/launch"/>
                  <arg value="${distribution}"/>
                  <arg value="${project.build.directory}/mosey-${project.version}.tar.gz"/>
                </exec>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
