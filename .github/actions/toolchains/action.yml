name: toolchains
description: Installs the versions of the JDK, Maven, Python and Node.js that .ci/services requires. Only this repository's workflows use it.
runs:
  using: composite
  steps:
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    # No official action installs Maven, so the runner's Maven fetches the release that we need.
    - shell: bash
      working-directory: ${{ runner.temp }}
      env:
        MAVEN: 3.10.3
      run: |
        mvn -B -q dependency:copy "-Dartifact=org.apache.maven:apache-maven:$MAVEN:tar.gz:bin" -DoutputDirectory=.
        tar -xzf "apache-maven-$MAVEN-bin.tar.gz"
        echo "$PWD/apache-maven-$MAVEN/bin" >> "$GITHUB_PATH"
    - uses: actions/setup-python@v7
      with:
        python-version: '3.15'
    - uses: actions/setup-node@v7
      with:
        node-version: 26
